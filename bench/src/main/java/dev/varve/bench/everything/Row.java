package dev.varve.bench.everything;

import java.io.IOException;
import java.util.List;

/**
 * One thing to time, and what it is compared with.
 *
 * @param covered the commands or routes that the row stands for; see {@link Coverage}
 * @param isSized whether the size of the input matters
 * @param readsStore whether the row uses stored data, so that it can run cold
 */
record Row(String title, List<String> covered, Action action, Action reference, boolean isSized, boolean readsStore) {

    /** How often a trial can run. */
    enum Use {
        /** Its undo restores the input. */
        REPEATED,
        /** It destroys its input, so each repetition needs a new trial. */
        FRESH,
        /** It starts a program. That takes about a second, and gains nothing from a warm-up. */
        ONCE
    }

    record Action(Use use, Setup setup) {}

    /** Stores an input, and returns the work on it. */
    interface Setup {
        Trial prepare(Servers servers, Input input) throws IOException;
    }

    /** Work that is ready to run, also after a restart of the servers. The undo is not timed. */
    record Trial(Step timed, Step undo) {

        Trial(Step timed) {
            this(timed, () -> {});
        }
    }

    interface Step {
        void run() throws IOException;
    }
}
