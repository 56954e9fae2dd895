package dev.varve.bench.peers;

import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.VarveCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The part of {@code bench/redis} with three servers on each side: a cluster of Varve, with and without the lease for
 * reads, and a Valkey with two replicas.
 */
final class ReplicatedPart {

    static final List<RedisWorkload> WORKLOADS = Stream.of(
                    "SET, 1 client", "SET, 64 clients", "GET, 1 client", "GET, 64 clients")
            .map(RedisWorkload::named)
            .toList();

    private static final String NAME = "replicated";
    private static final String LEASED = RedisServer.VARVE.title + " with a lease";

    private final RedisRun run;
    private final int keys;
    private final Map<String, String> facts = new LinkedHashMap<>();

    ReplicatedPart(RedisRun run, int keys) {
        this.run = run;
        this.keys = keys;
    }

    RedisSection measure(List<RedisWorkload> workloads) throws IOException {
        try (RedisRounds rounds = new RedisRounds(run, NAME, workloads)) {
            enterVarve(rounds, RedisServer.VARVE.title, RedisServer.VARVE, List.of());
            if (VarveCluster.hasLease(run.processes(), run.varve())) {
                enterVarve(rounds, LEASED, RedisServer.VARVE, List.of(VarveCluster.LEASE));
            } else {
                facts.put(LEASED, "left out, since this build lacks " + VarveCluster.LEASE);
            }
            if (run.servers().contains(RedisServer.OLDER)) {
                enterVarve(rounds, RedisServer.OLDER.title, RedisServer.OLDER, List.of());
            }
            if (run.servers().contains(RedisServer.VALKEY)) {
                rounds.enter(
                        RedisServer.VALKEY.title,
                        RedisServer.VALKEY,
                        keys,
                        name -> Replicas.ofValkey(run.processes(), name));
                facts.put(
                        RedisServer.VALKEY.title,
                        "two replicas, appendfsync always; each SET is sent together with WAIT 1. Its reads may be"
                                + " stale after a failover");
            }
            rounds.measure();
            return new RedisSection(
                    new Report(facts, rounds.results(), List.of()), table(rounds, workloads), List.of());
        }
    }

    private void enterVarve(RedisRounds rounds, String title, RedisServer build, List<String> options)
            throws IOException {
        Path launcher = run.launcher(build);
        rounds.enter(title, build, keys, name -> Replicas.ofVarve(run.processes(), name, launcher, options));
    }

    private static List<String> table(RedisRounds rounds, List<RedisWorkload> workloads) {
        List<String> lines = rounds.table();
        if (rounds.titles().contains(RedisServer.VALKEY.title)) {
            for (RedisWorkload workload : workloads) {
                lines.add(RedisSection.row(
                        workload.title() + ": rate / Valkey's",
                        rounds.titles(),
                        title -> Report.decimal(timesValkey(rounds.results(), workload, title))));
            }
        }
        return lines;
    }

    /** Returns the median of the ratios within the rounds. */
    private static double timesValkey(Results results, RedisWorkload workload, String title) {
        Series ours = new Series(workload.id(), title, Series.PER_SECOND);
        Series valkey = new Series(workload.id(), RedisServer.VALKEY.title, Series.PER_SECOND);
        return Results.median(results.rounds().stream()
                .mapToDouble(round -> round.figure(ours) / round.figure(valkey))
                .toArray());
    }
}
