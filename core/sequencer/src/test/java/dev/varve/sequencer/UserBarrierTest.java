package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** No write of a user follows a change that forbids it, and no other user notices the change. */
class UserBarrierTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] OTHER = "other".getBytes(UTF_8);

    private final FakeLog log = new FakeLog();
    private final ManualExecutor coldReads = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, coldReads, SequencerLimits.defaults());

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer put(byte[] key, String user) {
        return submit(Commands.put(key, KEY).by(new Sender(user, log.usersRevision, 0)));
    }

    private Answer forbid(String user) {
        log.refusedNext = user;
        return submit(Command.changeUsers(
                new UserRows(Set.of(user), frames -> frames), new Sender("admin", log.usersRevision, 0)));
    }

    @Test
    void commandsWaitForAChangeOfUsersAndAreCheckedAgain() {
        Answer before = put(KEY, "app");
        Answer change = forbid("app");
        Answer removed = put(KEY, "app");
        Answer other = put(KEY, "web");
        assertThat(log.pending()).as("nothing is proposed behind the change").isEqualTo(2);

        log.commitAll();
        assertThat(before.committed).isEqualTo(1);
        assertThat(change.committed).isEqualTo(2);
        assertThat(removed.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.NOT_ALLOWED);
        assertThat(other.committed).isEqualTo(3);
        assertThat(submit(Commands.put(OTHER, KEY).by(new Sender("app", 1, 0))).failure)
                .as("allowed by a node that lags behind")
                .isNotNull();
    }

    @Test
    void aCommandThatHasWaitedForTheDiskIsCheckedAgain() {
        log.preload(KEY, KEY);
        log.setCold(KEY, true);
        Answer delete = submit(Commands.deleteExisting(KEY).by(new Sender("app", 0, 0)));
        forbid("app");
        coldReads.runAll();
        assertThat(delete.given).isFalse();
        log.commitAll();
        assertThat(delete.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.NOT_ALLOWED);
        assertThat(log.applied(KEY)).isNotNull();
    }

    @Test
    void changesOfOtherUsersDropNoSlowRun() {
        log.preload(KEY, KEY);
        log.setCold(KEY, true);
        Answer delete = submit(Commands.deleteExisting(KEY).by(new Sender("web", 0, 0)));
        for (int i = 0; i <= WriteSequencer.RUNS_MAX; i++) {
            forbid("app");
            coldReads.runAll();
            log.commitAll();
        }
        assertThat(delete.failure).isNull();
        assertThat(delete.committed).as("it follows the first change").isEqualTo(3);
    }

    @Test
    void aChangeThatWasRefusedForbidsNothing() {
        log.refuseNext = new StoreException(StoreException.Kind.DISK_FULL, "no space");
        assertThat(forbid("app").failure).isNotNull();
        Answer put = put(KEY, "app");
        log.commitAll();
        assertThat(put.committed).isEqualTo(1);
    }

    @Test
    void aChangeThatRestsOnFormerUsersIsRefused() {
        forbid("app");
        Answer second = forbid("web");
        assertThat(second.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.NO_LEADER);
        log.commitAll();
    }
}
