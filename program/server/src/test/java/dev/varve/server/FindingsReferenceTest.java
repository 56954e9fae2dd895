package dev.varve.server;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Finding.Severity;
import dev.varve.server.ProductSources.Source;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Generates docs/reference/findings.md. The ids and severities come from the calls that create findings, and the limits
 * from their constants. Only the sentences are written here.
 */
class FindingsReferenceTest {

    private static final String INTRODUCTION = """
            # Findings

            [`varve doctor`](../manual/monitoring.md#find-problems) and the console report these findings. Each comes with its
            remedy, and [Troubles](../manual/troubles.md) has the longer procedures.

            An *error* means that something is broken now, a *warning* that something needs action soon, and a *note* needs no
            action. A server is *on a network* if other machines can reach one of its ports.
            """;

    /** Headings, and lines with an id and its meaning. Write a limit as its constant, never as a number. */
    private static final String MEANINGS = """
            ## Machine
            file-system The data are on a file system that can lose them: in memory, in a container without a volume, \
            on FAT or FUSE, in a shared folder of a virtual machine, or on a network file system. All but the last are \
            only a note unless the server is on a network.
            disk-low The free space is too small for the store's compactions, plus a reserve of up to \
            {MachineChecks.FREE_BYTES_MIN}. A nearly full disk that still has this space is a note.
            disk-full The node refuses puts, because its disk is full.
            slow-disk An fsync takes at least {MachineChecks.SLOW_SYNC_MICROS}, and {NodeComparisons.SLOW_FACTOR} \
            times as long as on the fastest node.
            slow-fsync An fsync takes at least {MachineChecks.SLOW_SYNC_MICROS}. It is a warning from \
            {MachineChecks.VERY_SLOW_SYNC_MICROS}.
            fast-fsync An fsync takes less than {MachineChecks.FAST_SYNC_MICROS}, so something ignores it. It is a \
            warning on a network. No check can reliably find a disk that confirms an fsync from a volatile cache.
            open-files Most file descriptors are in use, or their limit is too low for `--max-connections`. A low \
            limit is a warning below {MachineChecks.OPEN_FILES_MIN} on a network.
            memory The process can take more memory than its machine or container has.
            clock A node's clock differs from the median of the nodes by {NodeComparisons.CLOCK_DIFFERENCE_MAX} or more.
            ## Server
            unreachable An address of `--url` does not answer.
            not-ready The server cannot check itself, for example because it still waits for its cluster.
            cannot-start A stopped server would refuse its options, its certificates or its store.
            data-directory The command cannot write in the data directory of a stopped server.
            store-blocked The store refuses writes, because it cannot write new files.
            log-failed A write or an fsync of the log has failed.
            requests-fail Requests keep failing on the node, for example by overload or timeouts, and no other finding \
            explains that.
            damage The node knows of damaged files. It is a warning for a running node of a cluster, which repairs \
            itself.
            unfinished-move A move from Redis lacks its last step. Only `varve doctor` and the console find this, for \
            a user who may read `@redis-db/move/`.
            ## Security
            certificate A certificate expires within {ClusterChecks.CERTIFICATE_NOTE}. It is a warning within \
            {ClusterChecks.CERTIFICATE_WARNING}, and an error once it has expired.
            open-server Other machines can read or write keys without a secret.
            any-host Requests need no secret, and the HTTP port accepts \
            [every host name](../manual/monitoring.md#browsers-and-proxies), so a web page can reach it.
            no-tls Other machines can connect without TLS.
            open-cluster Other machines can reach `--raft`, and the nodes have neither a secret nor certificates.
            right-lacks-slash The prefix of a user's right ends within the number of a Redis database, so it may cover \
            further databases.
            ## Quotas
            quota-full A quota refuses writes.
            quota-nearly-full Keys that cannot be evicted nearly fill a quota.
            eviction-behind A cache is so far above its quota that its writers wait.
            quota-uncounted A part of a quota's keys has not been counted for {Ledger.OVERDUE_NANOS}, so its limit may \
            not hold.
            quota-lacks-slash The prefix of a quota ends within the number of a Redis database, so it may cover \
            further databases.
            quota-covers-nothing No key has the prefix of a quota, and the prefix looks like a mistake, such as a \
            pattern with `*`.
            quotas-unreadable The node cannot read the stored quotas.
            ## Cluster
            no-leader The node that was asked knows no leader.
            silent-node A node does not answer.
            failed-node A node has failed, and needs a restart.
            unchecked-node A node runs, but its own checks failed or did not end in time.
            lagging-node A node has not applied what was committed {CommitHistory.SECONDS} seconds ago.
            repeated-copies A node has begun to copy another node's files again, within \
            {RepeatedCopies.FORGOTTEN_NANOS} after its last copy. It is a note once the node has caught up.
            not-a-member A node runs, but has not joined the cluster.
            awaited-node A node was added, but does not answer and has not joined.
            even-voters A cluster without shards has an even number of voters.
            different-versions The nodes run different versions, so an upgrade is not finished.
            read-rounds A node had at least {ReadChecks.READS_MIN} reads in {ReadChecks.SECONDS} seconds, and they \
            spent most of their time on confirming the leader. `--reads=lease` spares that wait.
            replicas-differ The last comparison of the nodes found different data.
            ## Shards
            shard-gap A range of keys has no shard.
            shard-no-leader A shard has no leader.
            shard-replica A replica is unreachable, missing or failed, or a shard has too few replicas.
            shard-prepared A write across shards has waited more than {ShardChecks.PREPARED_WARNING} for its outcome, \
            and keeps its keys locked.
            shard-users A shard has not confirmed the last change of users, secrets, quotas or functions.
            shard-users-unchecked A shard has no leader, so it cannot be asked whether it has the last change of users.
            shard-retired A shard that a merge has retired cannot be deleted, because it has no leader. It is a note \
            if the shard has a leader, and is still there {RetiredShardChecks.PATIENCE} after the balancer's `--rest`.
            shard-job A split, merge or move has run for {ShardChecks.JOB_NOTE}. It is a warning from \
            {ShardChecks.JOB_WARNING}.
            shard-limit The balancer is blocked by a node's limit of replicas, for example when a shard should be split.
            shard-balancer The balancer is blocked in another way, for example because no node has room. It is a note \
            if the balancer is paused, or if the blocked work is not urgent.
            shard-load One shard got {ShardChecks.LOAD_SHARE} of the requests of the last {ShardChecks.LOAD_SECONDS} \
            seconds, and at least {ShardChecks.LOAD_NOTE_PER_SECOND} a second. It is a warning from \
            {ShardChecks.LOAD_WARNING_PER_SECOND} a second, if a split would divide the load.
            recovery-copy A node has copies of replicas from before a recovery. They take space until you remove them.
            shards-unchecked The node that was asked could not list the shards.
            ## Backups
            no-backup A repository has no backup. It is a note if `varve backup` has reported no repository at all.
            failed-backup The last backup or prune failed, or the log archive has been failing for more than \
            {BackupChecks.ARCHIVE_FAILURE_MIN}.
            old-backup The newest backup is older than {BackupChecks.BACKUP_AGE_MAX}, and no log archive continues it.
            old-archive The log archive is more than {RepositoryStatus.ARCHIVE_AGE_MAX} behind. A long `--interval` \
            raises this limit.
            outdated-archiver A running `varve backup run` is too old for the level of the cluster. It is a note while \
            it only keeps the level from rising.
            unverified-backup The backups have not been verified for {BackupChecks.VERIFICATION_AGE_MAX}. It is a note \
            until their first verification is due.
            damaged-backup The last verification found damaged or missing objects.
            failed-drill The last `varve backup verify --restore` failed.
            last-drill The last `varve backup verify --restore` succeeded. The note has its time and duration.
            """;

    private static final String HEADER = "\n| id | severity | meaning |\n| --- | --- | --- |\n";

    /** Returns the expression that a field gets, or the argument itself if it names no field. */
    private static String resolved(Source source, String argument) {
        return source.find("\\b" + Pattern.quote(argument) + " = ([^;]*);").stream()
                .findFirst()
                .orElse(argument);
    }

    private static List<Severity> severitiesIn(String expression) {
        return Stream.of(Severity.values())
                .filter(severity -> Pattern.compile("\\b" + severity + "\\b")
                        .matcher(expression)
                        .find())
                .toList();
    }

    /** Reads each {@code new Finding(id, severity, ...)}, and the calls of a method {@code add} that wraps one. */
    private static void collect(Source source, Map<String, Set<Severity>> findings) {
        List<List<String>> calls = new ArrayList<>();
        for (List<String> call : source.calls("new Finding")) {
            if (!call.getFirst().equals("id")) {
                calls.add(call);
                continue;
            }
            for (List<String> add : source.calls("(?<!\\.|void )add")) {
                // A static wrapper takes the list first, and has its own severity.
                calls.add(add.getFirst().equals("found") ? List.of(add.get(1), call.get(1)) : add);
            }
        }
        for (List<String> call : calls) {
            List<String> ids = ProductSources.ids(resolved(source, call.getFirst()));
            List<Severity> severities = severitiesIn(resolved(source, call.get(1)));
            assertThat(ids).as("the id of %s in %s", call, source.simpleName()).isNotEmpty();
            assertThat(severities).as("the severity of %s", ids).isNotEmpty();
            ids.forEach(id -> findings.computeIfAbsent(id, _ -> EnumSet.noneOf(Severity.class))
                    .addAll(severities));
        }
    }

    @Test
    void thePageHasEachFinding() throws IOException {
        // The findings in program/transfer are those of `import --check`.
        ProductSources sources =
                new ProductSources("core", "features", "libraries/protocol", "program/server", "program/cli");
        Map<String, Set<Severity>> findings = new TreeMap<>();
        sources.containing("new Finding(").stream()
                .filter(source -> !source.simpleName().equals("Finding"))
                .forEach(source -> collect(source, findings));

        StringBuilder page = new StringBuilder(INTRODUCTION);
        for (String line : sources.withConstants(MEANINGS).lines().toList()) {
            if (line.startsWith("## ")) {
                page.append('\n').append(line).append('\n').append(HEADER);
                continue;
            }
            String[] parts = line.split(" ", 2);
            assertThat(findings).as("the findings of the product").containsKey(parts[0]);
            String severities =
                    findings.remove(parts[0]).stream().map(Severity::text).collect(joining(", "));
            page.append(Markdown.row("`" + parts[0] + "`", severities, parts[1]));
        }
        assertThat(findings).as("findings without a line in MEANINGS").isEmpty();
        GoldenFile.comparePage("findings.md", page.toString());
    }
}
