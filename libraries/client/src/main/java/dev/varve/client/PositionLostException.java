package dev.varve.client;

import dev.varve.protocol.ReceivedProblem;

/**
 * A watch cannot continue, because no server has the next changes any more, or because the store was restored from a
 * backup. Read the keys again, and start a watch from the revision of that read.
 */
public final class PositionLostException extends RefusedException {
    private static final long serialVersionUID = 1L;

    PositionLostException(int status, ReceivedProblem problem) {
        super(status, problem, null);
    }
}
