package dev.varve.protocol;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A comparison of the replicas as of one revision: the answer of {@value Routes#DIGESTS}.
 *
 * @param equal true if all replicas were read and hold the same data; null if there was no comparison
 * @param revision the revision; null if there was no comparison
 * @param replicas the digest of each replica
 * @param differences a few key ranges in which a replica differs from the node that compares
 * @param shards the comparisons of the shards. {@code equal} covers them too; the other fields describe the root
 */
public record ReplicaComparison(
        @Nullable Boolean equal,
        @Nullable Long revision,
        List<Replica> replicas,
        List<Difference> differences,
        List<Shard> shards) {

    /** The answer of a node that has not compared the replicas yet. */
    public static final ReplicaComparison NONE = new ReplicaComparison(null, null, List.of(), List.of());

    public ReplicaComparison {
        replicas = List.copyOf(replicas);
        differences = List.copyOf(differences);
        shards = List.copyOf(shards);
    }

    /** Creates the comparison of one group. */
    public ReplicaComparison(
            @Nullable Boolean equal, @Nullable Long revision, List<Replica> replicas, List<Difference> differences) {
        this(equal, revision, replicas, differences, List.of());
    }

    /** The comparison of one shard's replicas. */
    public record Shard(int id, ReplicaComparison comparison) {

        private void write(JsonWriter json) {
            json.number("shard", id);
            comparison.write(json);
        }

        private static Shard read(JsonFields json) {
            return new Shard((int) json.number("shard"), ReplicaComparison.read(json));
        }
    }

    /**
     * The data of one node.
     *
     * @param node its name
     * @param entries the number of its keys, those of the system included
     * @param digest 16 hexadecimal digits, computed from the key, revision and checksum of each entry in any order
     * @param trouble why the node was not read to its end; null if it was
     */
    public record Replica(
            String node,
            long entries,
            String digest,
            @Nullable String trouble) {

        private void write(JsonWriter json) {
            json.text("id", node);
            json.number("entries", entries);
            json.text("digest", digest);
            json.text("trouble", trouble);
        }

        private static Replica read(JsonFields json) {
            return new Replica(
                    json.text("id"), json.number("entries"), json.text("digest"), json.optionalText("trouble"));
        }
    }

    /**
     * A range in which a node has other data.
     *
     * @param node its name
     * @param start the first index key in hexadecimal: a keyspace, 0 for the keys of clients, and a key
     * @param end the first index key after the range, in hexadecimal
     */
    public record Difference(String node, String start, String end) {

        private void write(JsonWriter json) {
            json.text("id", node);
            json.text("start", start);
            json.text("end", end);
        }

        private static Difference read(JsonFields json) {
            return new Difference(json.text("id"), json.text("start"), json.text("end"));
        }
    }

    /** Returns this comparison of the root together with those of shards. */
    public ReplicaComparison with(List<Shard> ofShards) {
        boolean differs = ofShards.stream().anyMatch(shard -> Boolean.FALSE.equals(shard.comparison.equal));
        return new ReplicaComparison(differs ? Boolean.FALSE : equal, revision, replicas, differences, ofShards);
    }

    /** Returns the comparison of each group: this one, and those of the shards. */
    public Stream<ReplicaComparison> groups() {
        return Stream.concat(Stream.of(this), shards.stream().map(Shard::comparison));
    }

    /** Returns this comparison with empty bounds of the ranges, since these are keys. */
    public ReplicaComparison withoutKeys() {
        return new ReplicaComparison(
                equal,
                revision,
                replicas,
                differences.stream()
                        .map(each -> new Difference(each.node, "", ""))
                        .distinct()
                        .toList(),
                shards.stream()
                        .map(shard -> new Shard(shard.id, shard.comparison.withoutKeys()))
                        .toList());
    }

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    private void write(JsonWriter json) {
        json.flag("equal", equal);
        json.number("revision", revision);
        json.objects("nodes", replicas, Replica::write);
        json.objects("differences", differences, Difference::write);
        if (!shards.isEmpty()) {
            json.objects("shards", shards, Shard::write);
        }
    }

    /** Reads the answer of a server of any version. */
    public static ReplicaComparison parse(String text) {
        return read(JsonFields.parse(text));
    }

    private static ReplicaComparison read(JsonFields json) {
        return new ReplicaComparison(
                json.has("equal") ? json.flag("equal") : null,
                json.has("revision") ? json.number("revision") : null,
                json.objects("nodes", Replica::read),
                json.objects("differences", Difference::read),
                json.objects("shards", Shard::read));
    }
}
