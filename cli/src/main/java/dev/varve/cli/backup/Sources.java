package dev.varve.cli.backup;

import dev.varve.backup.source.BackupSource;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/** The sources of a command, which it closes together. */
record Sources(List<? extends BackupSource> all) implements Closeable {

    @Override
    public void close() throws IOException {
        for (BackupSource source : all) {
            source.close();
        }
    }
}
