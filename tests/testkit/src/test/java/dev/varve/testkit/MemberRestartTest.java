package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/**
 * Until a member of a group that was restarted knows again what is committed, it shows the state of its last
 * checkpoint.
 */
class MemberRestartTest {

    private static final int VALUE_BYTES = 3_000;

    private static final Path DIRECTORY = Path.of("/machines/member");
    private static final int WRITES = 40;
    private static final int KEYS = 300;

    /** Two of them are more than a memtable holds, so that most tables end within a write. */
    private static final int BATCH = 140;

    @Test
    void whatAMemberShowsAfterARestartIsAStateThatWas() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        ModelStore model = new ModelStore();
        RandomGenerator random = Seeds.random(1);
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            for (int write = 1; write <= WRITES; write++) {
                WriteBatch batch = new WriteBatch();
                for (int i = 0; i < BATCH; i++) {
                    String key = String.format("%0250d", random.nextInt(KEYS));
                    batch.put(key.getBytes(UTF_8), String.valueOf(write).getBytes(UTF_8));
                }
                member.write(batch, 1);
                model.write(batch);
                member.state().awaitMerged();
                SimulatedEnvironment restarted = SimulatedEnvironment.on(
                        new SimulatedFileSystem(machine.files().disk().copy()), 2);
                try (MemberStore again = MemberStore.open(restarted.environment(), DIRECTORY)) {
                    long revision = again.state().visibleRevision();
                    assertThat(again.contents())
                            .as("after write %d, as of revision %d", write, revision)
                            .isEqualTo(MemberStore.contents(model, revision));
                }
            }
        }
    }

    @Test
    void ofTheLogThatItKeepsForOthersAMemberReadsNothingWhenItStarts() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        long entries;
        Path last;
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            while (member.state().log().segments().ofLog().size() < 12) {
                member.write(new WriteBatch().put("key".getBytes(UTF_8), new byte[VALUE_BYTES]), 1);
            }
            member.state().flush();
            member.write(new WriteBatch().put("key".getBytes(UTF_8), new byte[VALUE_BYTES]), 1);
            last = DIRECTORY.resolve(member.state().log().activeSegment().name().toString());
            entries = member.state().log().lastIndex();
        }
        Set<Path> read = ConcurrentHashMap.newKeySet();
        machine.files().watch(call -> {
            if (call.kind() == CallKind.READ
                    && call.path().toString().endsWith(".log")
                    && call.position() + call.length() > FileHeader.BYTES + RecordHeader.BYTES) {
                read.add(call.path());
            }
        });
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            assertThat(read).as("more than headers").containsExactly(last);
            assertThat(member.state().log().firstIndex()).isEqualTo(1);
            for (long index = 1; index <= entries; index++) {
                LogEntry entry = Objects.requireNonNull(member.state().log().entry(index));
                assertThat(entry.payload().limit()).isGreaterThan(VALUE_BYTES);
            }
            assertThat(read).hasSizeGreaterThan(10);
        }
    }
}
