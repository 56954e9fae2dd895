package dev.varve.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A comparison of the replicas as of one revision: the answer of {@value Routes#DIGESTS}.
 *
 * @param equal true if all replicas were read and hold the same data; null if there was no comparison
 * @param revision the revision; null if there was no comparison
 * @param replicas the digest of each replica
 * @param differences a few key ranges in which a replica differs from the node that compares
 */
public record ReplicaComparison(
        @Nullable Boolean equal, @Nullable Long revision, List<Replica> replicas, List<Difference> differences) {

    /** The answer of a node that has not compared the replicas yet. */
    public static final ReplicaComparison NONE = new ReplicaComparison(null, null, List.of(), List.of());

    public ReplicaComparison {
        replicas = List.copyOf(replicas);
        differences = List.copyOf(differences);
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

    /** Returns this comparison with empty bounds of the ranges, since these are keys. */
    public ReplicaComparison withoutKeys() {
        return new ReplicaComparison(
                equal,
                revision,
                replicas,
                differences.stream()
                        .map(each -> new Difference(each.node, "", ""))
                        .distinct()
                        .toList());
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.flag("equal", equal);
            json.number("revision", revision);
            json.objects("nodes", replicas, Replica::write);
            json.objects("differences", differences, Difference::write);
        });
    }

    /** Reads the answer of a server of any version. */
    public static ReplicaComparison parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return json.has("equal")
                ? new ReplicaComparison(
                        json.flag("equal"),
                        json.number("revision"),
                        json.objects("nodes", Replica::read),
                        json.objects("differences", Difference::read))
                : NONE;
    }
}
