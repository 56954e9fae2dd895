package dev.varve.bench.engines;

/** Names of the figures other than rates and latencies. */
final class EngineFigures {

    /** Bytes written to the device per byte of keys and values. */
    static final String WRITE_AMPLIFICATION = "writeAmplification";

    /** Bytes allocated on disk per byte of existing keys and values. */
    static final String SPACE_AMPLIFICATION = "spaceAmplification";

    /** The maximum of {@link #SPACE_AMPLIFICATION} during the writes, sampled each second. */
    static final String SPACE_AMPLIFICATION_MAX = "largestSpaceAmplification";

    /** How long the store continued to write after the last operation. */
    static final String REST_SECONDS = "restSeconds";

    /** The maximum memory of the process so far, without the page cache. */
    static final String MEMORY_MEBIBYTES = "memoryMebibytes";

    static final String WRITES_PER_SECOND = "writesPerSecond";
    static final String WRITES_P999_MICROS = "writesP999Micros";
    static final String OPEN_MILLIS = "openMillis";
    static final String FIRST_READ_MILLIS = "firstReadMillis";

    /** Keys that were written before the process was killed and were missing afterwards. */
    static final String LOST = "lost";

    private EngineFigures() {}
}
