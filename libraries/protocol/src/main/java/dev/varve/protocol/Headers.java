package dev.varve.protocol;

/** The names of the headers that are not standard HTTP. */
public final class Headers {

    /** Request: the name of a write, so that a repetition takes effect only once. */
    public static final String IDEMPOTENCY_KEY = "Idempotency-Key";

    /** Request: the lowest revision that a read may show, as an earlier response returned it in {@link #REVISION}. */
    public static final String MIN_REVISION = "Varve-Min-Revision";

    /** Request: the position from which a client of server-sent events resumes its watch. */
    public static final String LAST_EVENT_ID = "Last-Event-ID";

    /** Response: the revision of a write, or the revision that a read shows. */
    public static final String REVISION = "Varve-Revision";

    /** Response: the oldest position from which a watch can start. */
    public static final String OLDEST_REVISION = "Varve-Oldest-Revision";

    /** Response: the milliseconds until the key ends. */
    public static final String EXPIRES_IN = "Varve-Expires-In";

    /** Response: how many log entries the node is behind. */
    public static final String LAG = "Varve-Lag";

    /** Response: the leader, as {@code NAME=HOST:PORT}. */
    public static final String LEADER = "Varve-Leader";

    /** Response: the durability of a write that requested one. */
    public static final String DURABILITY = "Varve-Durability";

    private Headers() {}
}
