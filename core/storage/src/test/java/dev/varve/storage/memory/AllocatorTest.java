package dev.varve.storage.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class AllocatorTest {

    private static final long MIB = 1 << 20;

    /** The capacity is 120 MiB. Clients have 72, of which requests may take 32. */
    private final Allocator allocator = new Allocator(160 * MIB, 48 * MIB, Runnable::run);

    private final List<String> served = new ArrayList<>();

    private Account holding(Purpose purpose, long mebibytes) {
        Account account = allocator.open(purpose);
        account.charge(mebibytes * MIB);
        return account;
    }

    private Account waiting(Purpose purpose, long mebibytes, String name) {
        Account account = allocator.open(purpose);
        account.await(mebibytes * MIB, () -> served.add(name));
        return account;
    }

    private boolean grants(Purpose purpose, long bytes) {
        try (Account account = allocator.open(purpose)) {
            return account.tryCharge(bytes);
        }
    }

    @Test
    void anArrayIsChargedByWholeRegionsUntilItsAccountEnds() {
        Account account = allocator.open(Purpose.WORK);
        byte[] first = account.allocate(1 << 20);
        assertThat(account.allocate(300_000)).hasSize(300_000);
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(2 * MIB + 300_000);

        account.release(Allocator.sizeOf(first.length));
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(300_000);

        account.close();
        account.release(300_000);
        assertThat(account.tryCharge(1)).isFalse();
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
    }

    @Test
    void theRequestsOfOtherNodesSlowAllOtherWorkButStopNone() {
        holding(Purpose.REQUEST, 10);
        holding(Purpose.PEER, 20);
        assertThat(grants(Purpose.PEER, 7 * MIB)).isFalse();
        assertThat(grants(Purpose.REQUEST, 3 * MIB)).isFalse();

        Account node = holding(Purpose.NODE, 48);
        assertThat(grants(Purpose.NODE, 43 * MIB)).isFalse();
        Account run = holding(Purpose.WORK, 40);
        assertThat(grants(Purpose.WORK, 3 * MIB)).isFalse();
        assertThat(grants(Purpose.PEER, 6 * MIB)).isTrue();

        node.close();
        assertThat(grants(Purpose.WORK, 22 * MIB)).isTrue();
        assertThat(grants(Purpose.NODE, 48 * MIB)).isTrue();
        run.close();
    }

    @Test
    void workExceedsTheCapacityOnlyWhileTheNodesOwnWorkFitsIntoItsReserve() {
        Account entries = holding(Purpose.NODE, 60);
        holding(Purpose.PEER, 25);
        waiting(Purpose.WORK, 40, "run");
        assertThat(served).isEmpty();

        entries.release(12 * MIB);
        assertThat(served).containsExactly("run");
    }

    /** The reserve and the part of other nodes leave 45 MiB of the capacity. Work counts twice in them. */
    @Test
    void inAClusterASecondRunLeavesRoomForWhatCannotBeRefused() {
        allocator.expectPeers();
        assertThat(grants(Purpose.WORK, 72 * MIB)).isTrue();
        holding(Purpose.WORK, 15);
        assertThat(grants(Purpose.WORK, 7 * MIB)).isTrue();
        assertThat(grants(Purpose.WORK, 8 * MIB)).isFalse();

        holding(Purpose.PEER, 20);
        holding(Purpose.NODE, 40);
        assertThat(grants(Purpose.WORK, 7 * MIB)).isTrue();
    }

    @Test
    void aRefusalNamesTheWholeNeedAndWhetherAWaitCanHelp() {
        holding(Purpose.WORK, 40);
        Account account = holding(Purpose.WORK, 20);

        MemoryRefusedException later =
                catchThrowableOfType(MemoryRefusedException.class, () -> account.charge(13 * MIB));
        MemoryRefusedException never =
                catchThrowableOfType(MemoryRefusedException.class, () -> account.charge(53 * MIB));

        assertThat(later.neededBytes()).isEqualTo(33 * MIB);
        assertThat(later.isFinal()).isFalse();
        assertThat(never.isFinal()).isTrue();
        assertThat(never).hasMessageContaining("--memory").hasMessageNotContaining("try again");
        assertThatThrownBy(() -> account.await(73 * MIB, () -> {})).isInstanceOf(MemoryRefusedException.class);
        assertThat(account.heldBytes()).isEqualTo(20 * MIB);
    }

    @Test
    void eachPurposeKeepsItsSurePart() {
        holding(Purpose.TRANSFER, 10);
        holding(Purpose.REQUEST, 32);
        holding(Purpose.WORK, 40);
        holding(Purpose.NODE, 24);
        holding(Purpose.NODE, 24);
        holding(Purpose.PEER, 40);

        for (Purpose purpose : Purpose.values()) {
            assertThat(grants(purpose, MIB)).as("more for %s", purpose).isFalse();
        }
    }

    @Test
    void aLoneAccountMayExceedItsPart() {
        assertThat(grants(Purpose.TRANSFER, 11 * MIB)).isTrue();
        holding(Purpose.REQUEST, 1);
        assertThat(grants(Purpose.REQUEST, 71 * MIB)).isTrue();
        assertThat(grants(Purpose.REQUEST, 72 * MIB)).isFalse();
    }

    /** The lone request has taken some of the sure part of work, which only the end of the other request frees. */
    @Test
    void workThatWaitsForTheEndOfARequestLetsTheWorkOfThatRequestPass() {
        Account smallRequest = holding(Purpose.REQUEST, 6);
        holding(Purpose.REQUEST, 30);
        Account running = holding(Purpose.WORK, 36);
        waiting(Purpose.WORK, 40, "large run");
        Account smallRun = waiting(Purpose.WORK, 12, "small run");

        running.close();
        assertThat(served).containsExactly("small run");
        assertThat(grants(Purpose.WORK, MIB)).isTrue();

        smallRun.close();
        smallRequest.close();
        assertThat(served).containsExactly("small run", "large run");
    }

    /** Ten replicas and the base take 42 MiB, of which small objects have 20. So 98 MiB of the capacity are left. */
    @Test
    void replicasTakeTheirExcessFromTheCapacity() {
        Account entries = holding(Purpose.NODE, 48);
        holding(Purpose.REQUEST, 20);
        holding(Purpose.WORK, 20);
        for (int i = 0; i < 9; i++) {
            allocator.addReplica();
        }
        for (Purpose purpose : List.of(Purpose.WORK, Purpose.NODE)) {
            assertThat(grants(purpose, 10 * MIB)).isTrue();
            assertThat(grants(purpose, 10 * MIB + 1)).isFalse();
        }
        holding(Purpose.PEER, 20);

        entries.release(20 * MIB);
        waiting(Purpose.WORK, 12, "run");
        assertThat(served).isEmpty();
        allocator.removeReplica();
        assertThat(served).containsExactly("run");
    }

    @Test
    void replicasLowerNeitherTheReserveNorTheLimitsOfOneCommand() {
        for (int i = 0; i < 64; i++) {
            allocator.addReplica();
        }
        holding(Purpose.REQUEST, 16).charge(16 * MIB);
        Account script = holding(Purpose.WORK, 20);
        assertThat(grants(Purpose.WORK, MIB)).isFalse();
        assertThat(script.tryGrow(20 * MIB)).isTrue();
        holding(Purpose.NODE, 24);
        assertThat(grants(Purpose.NODE, 24 * MIB)).isTrue();
    }

    @Test
    void theNodesOwnWorkAlwaysGoesOnAndClientsWaitForIt() {
        Account reads = holding(Purpose.WORK, 72);
        Account merge = holding(Purpose.NODE, 60);
        merge.charge(MIB);
        Account apply = waiting(Purpose.NODE, 60, "apply");
        reads.release(5 * MIB);
        waiting(Purpose.WORK, 5, "read");
        assertThat(served).isEmpty();

        merge.close();
        assertThat(served).containsExactly("apply");
        apply.close();
        assertThat(served).containsExactly("apply", "read");
    }

    @Test
    void aWaitFreesAllAndBringsACredit() {
        Account other = holding(Purpose.WORK, 52);
        Account account = holding(Purpose.WORK, 10);
        account.await(30 * MIB, () -> served.add("read"));
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(52 * MIB);

        other.release(10 * MIB);

        assertThat(served).containsExactly("read");
        account.charge(20 * MIB);
        account.charge(10 * MIB);
        assertThat(account.tryGrow(1)).isFalse();
        assertThat(account.heldBytes()).isEqualTo(30 * MIB);
    }

    @Test
    void waitersAreServedInOrderAndOnlyGrowthPassesThem() {
        Account running = holding(Purpose.WORK, 60);
        Account large = waiting(Purpose.WORK, 40, "large");
        waiting(Purpose.WORK, 1, "small");

        assertThat(grants(Purpose.WORK, MIB)).isFalse();
        assertThat(running.tryGrow(MIB)).isTrue();
        assertThat(served).isEmpty();

        large.close();
        assertThat(served).containsExactly("small");
        assertThat(allocator.waiting()).isZero();
    }

    @Test
    void workBeyondTheSurePartDoesNotBlockTheRequestsThatItWaitsFor() {
        Account request = holding(Purpose.REQUEST, 32);
        waiting(Purpose.WORK, 60, "script");
        waiting(Purpose.WORK, 40, "write").close();
        request.close();

        assertThat(served).containsExactly("write", "script");
    }

    @Test
    void memoryThatOutlivesItsWorkChangesItsAccount() {
        Account log = allocator.open(Purpose.NODE);
        try (Account run = holding(Purpose.WORK, 30)) {
            run.moveTo(log, 20 * MIB);
        }
        log.adopt(200 * MIB);

        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
        assertThat(allocator.usedBytes(Purpose.NODE)).isEqualTo(220 * MIB);
        assertThatThrownBy(() -> log.release(221 * MIB)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void aThreadWaitsUntilItIsServedOrCancelled() {
        Account first = holding(Purpose.NODE, 100);
        assertThat(allocator.open(Purpose.NODE).awaitBlocking(100 * MIB, () -> true))
                .isFalse();
        assertThat(allocator.waiting()).isZero();

        CompletableFuture<Void> asked = new CompletableFuture<>();
        CompletableFuture<Boolean> granted =
                CompletableFuture.supplyAsync(() -> allocator.open(Purpose.NODE).awaitBlocking(100 * MIB, () -> {
                    asked.complete(null);
                    return false;
                }));
        asked.join();
        first.close();

        assertThat(granted.join()).isTrue();
    }

    @Test
    void theUnlimitedAllocatorRefusesNothing() {
        Allocator unlimited = Allocator.unlimited();
        for (Purpose purpose : Purpose.values()) {
            unlimited.open(purpose).charge(1L << 40);
            assertThat(unlimited.open(purpose).tryCharge(1L << 40)).isTrue();
        }
    }

    @Test
    void randomClientsNeverOverdrawAndAllAreServed() {
        Random random = new Random(1);
        List<Account> open = new ArrayList<>();
        for (int step = 0; step < 20_000; step++) {
            if (open.size() < 8) {
                open.add(allocator.open(random.nextBoolean() ? Purpose.REQUEST : Purpose.WORK));
            }
            Account account = open.get(random.nextInt(open.size()));
            long bytes = 1 + random.nextLong(30 * MIB);
            switch (random.nextInt(5)) {
                case 0 -> account.tryCharge(bytes);
                case 1 -> account.tryGrow(bytes);
                case 2 -> account.await(bytes, () -> {});
                case 3 -> account.release(Math.min(bytes, account.heldBytes()));
                default -> {
                    account.close();
                    open.remove(account);
                }
            }
            long used = allocator.usedBytes(Purpose.REQUEST) + allocator.usedBytes(Purpose.WORK);
            assertThat(used)
                    .isEqualTo(open.stream().mapToLong(Account::heldBytes).sum())
                    .isLessThanOrEqualTo(72 * MIB);
            assertThat(used > 0 || allocator.waiting() == 0).isTrue();
        }
    }

    /** Other nodes may take 26 of the 32 MiB of requests at any moment. */
    @Test
    void inAClusterASecondRequestLeavesRoomForOtherNodesUnlessItHasBegun() {
        allocator.expectPeers();
        Account first = holding(Purpose.REQUEST, 9);
        assertThat(grants(Purpose.REQUEST, 9 * MIB)).isFalse();
        waiting(Purpose.REQUEST, 9, "second");

        assertThat(first.tryGrow(23 * MIB)).isTrue();
        assertThat(served).isEmpty();
        first.close();
        assertThat(served).containsExactly("second");
    }

    @Test
    void requestsLeaveRoomForTheirWorkBesideManyConnections() {
        holding(Purpose.OBJECT, 20);
        holding(Purpose.REQUEST, 9);

        assertThat(grants(Purpose.REQUEST, 4 * MIB)).isFalse();
        assertThat(grants(Purpose.WORK, 43 * MIB)).isTrue();
        assertThat(grants(Purpose.WORK, 44 * MIB)).isFalse();
    }

    @Test
    void theKeysOfACommandDoNotKeepItsRunFromCountingAsAlone() {
        allocator.expectPeers();
        holding(Purpose.OBJECT, 15);
        holding(Purpose.OBJECT, 15);
        holding(Purpose.WORK, 30);

        assertThat(grants(Purpose.OBJECT, 12 * MIB)).isTrue();
        assertThat(grants(Purpose.OBJECT, 13 * MIB)).isFalse();
    }
}
