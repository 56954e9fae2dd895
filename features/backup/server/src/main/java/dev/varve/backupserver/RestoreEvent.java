package dev.varve.backupserver;

import dev.varve.service.journal.Journal;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;

/** Tells the server that will open a restored store where it came from. */
public final class RestoreEvent {

    private RestoreEvent() {}

    /** Writes the event into the directory of the store. */
    @SuppressWarnings("exports") // Environment is exported only to some modules.
    public static void write(Environment environment, Path directory, Instant moment) throws IOException {
        Journal.restored(environment, directory, moment);
    }
}
