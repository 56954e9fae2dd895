package dev.varve.bench.check;

/** A cost of one request, and how far it may grow. */
enum Figure {
    CALLS("calls", "system calls", 1.1, 0.05),
    /** Includes polls, futexes and the calls that wake an event loop. */
    ALL_CALLS("all-calls", "all system calls", Figure.TIMING_LIMIT, 0.5),
    POLLS("polls", "polls", Figure.TIMING_LIMIT, 0.5),
    WAKE_UPS("wake-ups", "wake-ups", Figure.TIMING_LIMIT, 0.5),
    MESSAGES("messages", "messages", 1.1, 0.05),
    FSYNCS("fsyncs", "fsyncs", 1.1, 0.05),
    WRITTEN("written", "written bytes", 1.1, 8),
    ALLOCATED("allocated", "allocated bytes", 1.1, 8),
    READ_POOL("read-pool", "read pool wake-ups", 1.1, 0.5),
    /** How often a thread catches up with the device depends on timing. */
    SLEEPS("sleeps", "read pool sleeps", Figure.TIMING_LIMIT, 15),
    /** The slack is one value. The live heap varies by that much between collections. */
    KEPT("kept", "bytes kept on heap", 1.1, 1024),
    TIME("time", "processor time, µs", 1.3, 0);

    /** The largest ratio that passes for a count that depends on timing. */
    static final double TIMING_LIMIT = 1.5;

    /** The name in options and in JSON. */
    final String id;

    final String title;

    /** The largest ratio that passes. */
    final double limit;

    /** Growth up to this amount passes at any ratio, since a count near zero has no meaningful ratio. */
    final double slack;

    Figure(String id, String title, double limit, double slack) {
        this.id = id;
        this.title = title;
        this.limit = limit;
        this.slack = slack;
    }
}
