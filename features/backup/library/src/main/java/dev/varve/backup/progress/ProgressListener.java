package dev.varve.backup.progress;

/** Receives the progress of long work. Implementations are thread-safe. */
public interface ProgressListener {

    /** Ignores all progress. */
    ProgressListener NONE = new ProgressListener() {};

    /** What a task counts. */
    enum Unit {
        BYTES,
        ITEMS
    }

    /**
     * Begins a task, and ends the previous one.
     *
     * @param task a few words, such as "Copying files"
     * @param total the amount of work, or -1 if it is unknown
     */
    default void begin(String task, long total, Unit unit) {}

    /** Adds to the finished work of the current task. */
    default void advance(long amount) {}

    /** Ends the current task, if no other one follows at once. */
    default void end() {}

    /** Reports an event that the operator should know, as a sentence. */
    default void note(String message) {}

    /** Returns a listener whose tasks name their subject, such as "shard 3". */
    default ProgressListener about(String subject) {
        ProgressListener whole = this;
        return new ProgressListener() {
            @Override
            public void begin(String task, long total, Unit unit) {
                whole.begin(task + " of " + subject, total, unit);
            }

            @Override
            public void advance(long amount) {
                whole.advance(amount);
            }

            @Override
            public void end() {
                whole.end();
            }

            @Override
            public void note(String message) {
                whole.note(message);
            }
        };
    }
}
