package dev.varve.storage.log;

/** Receives measurements of the log. */
@FunctionalInterface
public interface LogListener {

    /**
     * A segment was fsynced.
     *
     * @param nanos duration of the fsync
     * @param writes number of client writes that the commit covered
     * @param bytes bytes of log that the commit covered
     */
    void forced(long nanos, int writes, long bytes);
}
