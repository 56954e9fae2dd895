package dev.varve.cli.backup;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.restore.DeadlinePolicy;
import dev.varve.backup.restore.NewCluster;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.restore.RestoredMoment;
import dev.varve.backup.restore.ShardStaging;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import tools.jackson.core.JsonGenerator;

/** Prints what a restore into a directory has done. */
final class RestoreReport {

    private final Console console;
    private final boolean json;

    RestoreReport(Console console, OutputFormat format) {
        this.console = console;
        this.json = format == OutputFormat.JSON;
    }

    void skipped(Path directory) throws IOException {
        console.println(json ? "{\"restored\":false}" : directory + " has a store. Nothing was changed.");
    }

    void leftToFirst(String first) throws IOException {
        console.println(
                json
                        ? "{\"restored\":false}"
                        : "The moment has no shards, so only node " + first + " restores it. Start that node with"
                                + " --bootstrap, and this one with an empty directory.");
    }

    void restored(RestoreResult result, RestoreOptions options, Path directory, Instant now) throws IOException {
        String incarnation = BackupName.incarnationText(result.incarnation());
        if (json) {
            printJson(result, options, incarnation);
            return;
        }
        print("restored", List.of(describe(result.moment(), now)));
        RestoreResult.Share share = result.share();
        if (share != null) {
            print("shards", List.of(shards(share)));
            print(
                    "cluster",
                    List.of(incarnation
                            + (share.cluster().nodes().size() == 1 ? "" : "; all machines must print this number")));
        }
        print("deadlines", deadlines(result, options.deadlines()));
        if (result.hasUsers()) {
            print("users", RestoredUsersReport.lines(result, options.users(), directory));
        }
        String accept = "give 'varve backup' the option --accept " + incarnation;
        print("next", share == null ? List.of(accept) : List.of(start(share.cluster()), accept));
    }

    /** Returns the exit code. */
    int staged(int wanted, ShardStaging.Result result, Instant now) throws IOException {
        int exitCode = result.gaps().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
        if (json) {
            Reports.printJson(console, out -> {
                out.writeBooleanProperty("restored", true);
                write(out, result.moment());
                out.writeStringProperty("node", result.node());
                out.writeNumberProperty("shard", result.shard());
                Reports.writeObjects(out, "missing", result.gaps(), RestoreReport::write);
            });
            return exitCode;
        }
        String node = Reports.text(result.node());
        print("restored", List.of(describe(result.moment(), now)));
        print("shard", List.of(result.shard() + ", staged on node " + node));
        if (!result.archives().equals(List.of(wanted))) {
            String groups = result.archives().stream().map(RestoreReport::group).collect(Collectors.joining(", "));
            print("keys", List.of("from " + groups + ", since the archive ends before shard " + wanted + " began"));
        }
        print("missing", result.gaps().stream().map(RestoreReport::describe).toList());
        print("next", List.of("varve shards recover " + wanted + " --from " + node + " --restored"));
        return exitCode;
    }

    private static String describe(ShardStaging.Gap gap) {
        return "the writes of " + group(gap.shard()) + " from " + Times.show(gap.from()) + " to "
                + Times.show(gap.until()) + ". An object is missing or damaged; 'varve backup verify' names it";
    }

    private static void write(JsonGenerator out, ShardStaging.Gap gap) {
        out.writeNumberProperty("shard", gap.shard());
        out.writeStringProperty("from", gap.from().toString());
        out.writeStringProperty("until", gap.until().toString());
    }

    private static String group(int id) {
        return id == 0 ? "the store without shards" : "shard " + id;
    }

    private static String shards(RestoreResult.Share share) {
        String ids = share.shards().stream().map(String::valueOf).collect(Collectors.joining(", "));
        return share.shards().size() + " of " + share.allShards() + (ids.isEmpty() ? "" : ": " + ids)
                + (share.cluster().isFirst() ? ", and the root" : "");
    }

    private static String start(NewCluster cluster) {
        return "start this node with --node-id " + cluster.node()
                + (cluster.nodes().size() == 1
                        ? ", --raft and --peers"
                        : ". The cluster begins when " + String.join(", ", cluster.nodes()) + " run");
    }

    private void printJson(RestoreResult result, RestoreOptions options, String incarnation) throws IOException {
        Reports.printJson(console, out -> {
            out.writeBooleanProperty("restored", true);
            write(out, result.moment());
            out.writeStringProperty("incarnation", incarnation);
            out.writeObjectPropertyStart("deadlines");
            out.writeNumberProperty("deleted", result.deletedKeys());
            out.writeNumberProperty("kept", result.expiringKeys());
            out.writeEndObject();
            RestoreResult.Share share = result.share();
            if (share != null) {
                out.writeStringProperty("node", share.cluster().node());
                out.writeArrayPropertyStart("shards");
                share.shards().forEach(out::writeNumber);
                out.writeEndArray();
                out.writeNumberProperty("allShards", share.allShards());
            }
            if (result.hasUsers()) {
                RestoredUsersReport.write(out, result, options.users());
            }
        });
    }

    static void write(JsonGenerator out, RestoredMoment moment) {
        out.writeStringProperty("time", moment.time().toString());
        out.writeStringProperty("revision", moment.revisionText());
        out.writeStringProperty("backup", moment.backup().toString());
    }

    static String describe(RestoredMoment moment, Instant now) {
        return Times.show(moment.time()) + ", revision " + moment.revision() + ", " + Reports.age(moment.time(), now);
    }

    private static List<String> deadlines(RestoreResult result, DeadlinePolicy policy) {
        long deleted = result.deletedKeys();
        long kept = result.expiringKeys();
        if (deleted + kept == 0) {
            return List.of("no key had a deadline");
        }
        String gone = Reports.count(deleted, "key") + (deleted == 1 ? " was deleted" : " were deleted");
        String stay = Reports.count(kept, "key") + (kept == 1 ? " stays" : " stay");
        String passed = deleted == 1
                ? ": its time has passed. --deadlines extend restores it"
                : ": their time has passed. --deadlines extend restores them";
        String expire = Reports.count(deleted, "key") + (deleted == 1 ? " expires" : " expire")
                + " at the start, if this machine's clock is right. --deadlines extend prevents that";
        String late = deleted == 0 ? gone : result.share() == null ? gone + passed : expire;
        String revoked = kept == 1
                ? ", even if it was deleted since. --deadlines drop deletes it"
                : ", even if they were deleted since. --deadlines drop deletes them";
        return switch (policy) {
            case KEEP -> List.of(late, stay + (kept == 0 ? "" : revoked));
            case EXTEND -> List.of(stay + " for the time that was left then" + revoked);
            case DROP -> List.of(gone + ": all that had a deadline");
        };
    }

    private void print(String subject, List<String> lines) throws IOException {
        for (int i = 0; i < lines.size(); i++) {
            console.println(String.format("%-10s %s", i == 0 ? subject : "", lines.get(i)));
        }
    }
}
