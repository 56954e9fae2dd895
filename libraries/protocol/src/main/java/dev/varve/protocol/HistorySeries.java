package dev.varve.protocol;

/** The series of a {@link History}. A rate is the mean of its interval; a size or count is that at its end. */
public enum HistorySeries {
    /** All requests for data, of both protocols: the sum of the next six series. */
    REQUESTS("requests", "1/s"),
    READS("reads", "1/s"),
    RANGES("ranges", "1/s"),
    PUTS("puts", "1/s"),
    INCREMENTS("increments", "1/s"),
    BATCHES("batches", "1/s"),
    DELETES("deletes", "1/s"),
    /** Probes, administration, and malformed requests. */
    OTHER_REQUESTS("otherRequests", "1/s"),
    /** Requests that failed because of the server: those with a status from 500 on. */
    ERRORS("errors", "1/s"),
    /** Requests that were refused as wrong or not allowed. A missing key or a failed condition does not count. */
    REFUSALS("refusals", "1/s"),
    READ_P50("readP50", "s"),
    READ_P99("readP99", "s"),
    WRITE_P50("writeP50", "s"),
    WRITE_P99("writeP99", "s"),
    CONNECTIONS("connections", "count"),
    FSYNCS("fsyncs", "1/s"),
    FSYNC_P50("fsyncP50", "s"),
    FSYNC_P99("fsyncP99", "s"),
    /** Keys and values in committed writes. */
    WRITTEN_BYTES("writtenBytes", "B/s"),
    /** The time for which pacing delayed writers. */
    WRITE_DELAY("writeDelay", "s/s"),
    /** Log, value segments and tables. A file that shards share counts once. */
    FILE_BYTES("fileBytes", "B"),
    LIVE_BYTES("liveBytes", "B"),
    /** The log that is kept for recovery, watches, the archive and other nodes. It is part of both series before. */
    KEPT_LOG_BYTES("keptLogBytes", "B"),
    /** The files that only retired shards have. Of the three series before, only {@link #FILE_BYTES} includes them. */
    RETIRED_BYTES("retiredBytes", "B"),
    /** The free space of the file system with the data. */
    FREE_BYTES("freeBytes", "B"),
    HEAP_BYTES("heapBytes", "B"),
    /** The memory of the process, as the operating system counts it. */
    RESIDENT_BYTES("residentBytes", "B"),
    /** The memory of requests and answers in progress. */
    REQUEST_BYTES("requestBytes", "B"),
    /** The processor time of the process. 1 is one busy processor. */
    PROCESSOR("processor", "s/s"),
    /** The pauses of the garbage collector. */
    GC_PAUSE("gcPause", "s/s"),
    /** Committed log entries that this node has yet to apply. */
    LAG("lag", "count"),
    /** 1 if this node is the leader or a single server, else 0. */
    LEADER("leader", "count");

    private final String label;
    private final String unit;

    HistorySeries(String label, String unit) {
        this.label = label;
        this.unit = unit;
    }

    /** Returns the name of the series in which a leader reports the lag of a member that does not answer. */
    public static String lagOf(String member) {
        return LAG.label + ":" + member;
    }

    /** The name in JSON. */
    public String label() {
        return label;
    }

    /** {@code 1/s}, {@code s}, {@code s/s}, {@code B}, {@code B/s} or {@code count}. */
    public String unit() {
        return unit;
    }
}
