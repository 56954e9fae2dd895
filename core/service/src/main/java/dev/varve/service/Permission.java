package dev.varve.service;

/** What a request needs of the user who sends it. */
public enum Permission {
    /** Nothing: the request is answered whoever sends it. */
    NONE,
    /** A user. {@code anonymous} counts as one while it has any right. */
    ANY_USER,
    /** The right to read the keys of the request. */
    READ,
    /** The right to write the keys of the request. */
    WRITE,
    /** The right to see metrics, health, and the state of the cluster and its files. */
    MONITOR,
    /** The right {@code monitor} and the right to read all keys. A backup shows also the hashes of secrets. */
    BACKUP,
    /** Every right. */
    ADMIN
}
