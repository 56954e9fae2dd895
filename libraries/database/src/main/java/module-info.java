/** Tables, transactions and locks, on a client or an embedded store. */
module dev.varve.database {
    requires static transitive org.jspecify;

    exports dev.varve.database;
}
