package dev.varve.transfer.importer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.io.Ticker;
import dev.varve.transfer.TransferException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class JournalTest {

    @TempDir
    private Path directory;

    private Path file;

    @BeforeEach
    void name() {
        file = directory.resolve("state/import.journal");
    }

    private Journal open(String fingerprint) throws IOException {
        return Journal.open(file, fingerprint, false, Ticker.system());
    }

    private void write(int... ordinals) throws IOException {
        try (Journal journal = open("source")) {
            for (int ordinal : ordinals) {
                acknowledge(journal, ordinal);
            }
        }
    }

    private static Item item(int ordinal, int checksum) {
        return new Item(ordinal, new byte[] {1}, 0, 0, checksum, () -> new byte[0]);
    }

    private static void acknowledge(Journal journal, int ordinal) throws IOException {
        journal.acknowledge(List.of(item(ordinal, 7)));
    }

    private static boolean contains(Journal journal, int ordinal) {
        return journal.contains(item(ordinal, 7));
    }

    @Test
    void whatWasAcknowledgedIsThereInTheNextRun() throws IOException {
        write(0, 1, 2, 5);
        write(4, 9);
        try (Journal journal = open("source")) {
            assertThat(journal.count()).isEqualTo(6);
            assertThat(contains(journal, 5)).isTrue();
            assertThat(contains(journal, 3)).isFalse();
        }
    }

    @Test
    void cutAnywhereItHoldsAPartOfWhatWasAcknowledgedAndCanGoOn() throws IOException {
        write(0, 1, 2);
        write(7);
        write(9);
        byte[] whole = Files.readAllBytes(file);
        long last = 0;
        for (int length = 0; length <= whole.length; length++) {
            Files.write(file, Arrays.copyOf(whole, length));
            try (Journal journal = open("source")) {
                assertThat(journal.count()).isGreaterThanOrEqualTo(last).isLessThanOrEqualTo(5);
                assertThat(contains(journal, 3)).isFalse();
                last = journal.count();
                acknowledge(journal, 100);
            }
            try (Journal journal = open("source")) {
                assertThat(journal.count()).isEqualTo(last + 1);
                assertThat(contains(journal, 100)).isTrue();
            }
        }
        assertThat(last).isEqualTo(5);
    }

    @Test
    void aDamagedLineEndsIt() throws IOException {
        write(0, 1, 2);
        write(7);
        String text = Files.readString(file);
        Files.writeString(file, text.replace("0-2", "0-5"));
        try (Journal journal = open("source")) {
            assertThat(journal.count()).isZero();
        }
    }

    @Test
    void ofAChangedSourceOnlyTheBeginningCountsAndOnlyIfItIsTheSame() throws IOException {
        write(0, 1, 2, 5);
        try (Journal journal = open("other")) {
            assertThat(journal.count()).isEqualTo(3);
            assertThat(contains(journal, 0)).isTrue();
            assertThat(contains(journal, 1)).isTrue();
            assertThatThrownBy(() -> journal.contains(item(2, 8)))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContaining("has changed")
                    .hasMessageContaining("--restart");
            assertThatThrownBy(() -> journal.checkEnd(2))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContaining("has changed");
        }
        try (Journal journal = open("other")) {
            for (int i = 0; i < 6; i++) {
                assertThat(contains(journal, i)).isEqualTo(i < 3);
            }
            journal.checkEnd(3);
        }
        try (Journal journal = Journal.open(file, "other", true, Ticker.system())) {
            assertThat(journal.count()).isZero();
        }
    }

    @Test
    void aJournalOfTheFirstVersionIsBegunAnew() throws IOException {
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        Files.writeString(file, "varve import journal 1: source #5de40b6d\n0-2 #1\n");
        write(4);
        try (Journal journal = open("source")) {
            assertThat(journal.count()).isOne();
        }
    }

    @Test
    void aFileThatIsNoJournalIsLeftAsItIs() throws IOException {
        Files.createDirectories(Objects.requireNonNull(file.getParent()));
        Files.writeString(file, "my notes\n");
        for (boolean restart : new boolean[] {false, true}) {
            assertThatThrownBy(() -> Journal.open(file, "source", restart, Ticker.system()))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContaining("not an import journal");
        }
        assertThat(file).hasContent("my notes\n");
        long size = 4L << 30;
        try (RandomAccessFile image = new RandomAccessFile(file.toFile(), "rw")) {
            image.setLength(size);
        }
        assertThatThrownBy(() -> open("source"))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("not an import journal");
        assertThat(file).hasSize(size);
    }

    @Test
    void twoImportsDoNotShareAJournal() throws IOException {
        try (Journal first = open("source")) {
            assertThat(first.count()).isZero();
            assertThatThrownBy(() -> open("source"))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContaining("Another import");
        }
        open("source").close();
    }

    /** Linux ends the locks of a process on a file when the process closes any channel of it. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void otherProcessesSeeThatItIsInUse() throws IOException {
        write(0, 1);
        try (Journal journal = open("source")) {
            acknowledge(journal, 2);
            assertThat(Files.readString(Path.of("/proc/locks")))
                    .containsPattern("POSIX.* [0-9a-f:]+:" + Files.getAttribute(file, "unix:ino") + " ");
        }
    }

    @Test
    void manyAcknowledgementsReachTheFileBeforeTheEnd() throws IOException {
        try (Journal journal = open("source")) {
            for (int i = 0; i < 2000; i++) {
                acknowledge(journal, i);
            }
            assertThat(Files.readString(file).lines().count()).isGreaterThan(3);
            journal.delete();
        }
        assertThat(file).doesNotExist();
    }
}
