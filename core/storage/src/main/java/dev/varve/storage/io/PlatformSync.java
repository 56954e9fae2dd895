package dev.varve.storage.io;

import java.io.IOException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** Runs an fsync on a platform thread, since a virtual thread would block its carrier while the device writes. */
final class PlatformSync {

    /** An fsync. */
    @FunctionalInterface
    interface Call {
        void run() throws IOException;
    }

    private PlatformSync() {}

    /** Makes the call, and waits for it. An interrupt does not end the wait. */
    static void run(Call call) throws IOException {
        FutureTask<Void> task = new FutureTask<>(() -> {
            call.run();
            return null;
        });
        OwnedThread thread = new OwnedThread("varve-force", task);
        try {
            thread.start();
        } catch (OutOfMemoryError e) { // The system has no more threads.
            call.run();
            return;
        }
        thread.join();
        if (task.state() == Future.State.FAILED) {
            throw task.exceptionNow() instanceof IOException e ? e : new IOException(task.exceptionNow());
        }
    }
}
