package dev.varve.backup.restore;

import dev.varve.storage.engine.StateMachine;
import java.io.Closeable;
import java.io.IOException;

/** An open store that has the state of an earlier moment, and is only read. */
interface PastState extends Closeable {

    StateMachine state() throws IOException;

    RestoredMoment moment();

    /** Returns the cluster time of the moment. */
    long momentMicros();

    /** Returns the cluster time that the store would have now. */
    long nowMicros();
}
