package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The message with which both sides of a connection identify themselves.
 *
 * <pre>
 *  0  u16  version of the hello, little-endian: 1
 *  2  u8   length of the cluster's name, which follows (UTF-8)
 *     u8   length of the sender's name, which follows
 *     u8   length of the receiver's name, which follows
 *     u8   length of the sender's member id, which follows
 *     u8   length of the token, which follows
 *     u16  lowest protocol version that the sender speaks
 *     u16  highest protocol version that the sender speaks
 *     u8   the {@link Lane} of a caller; omitted for that of the root
 * </pre>
 *
 * <p>Version 0.1.0 omits the protocol versions. It does not check the level of its cluster, so its hello is refused.
 *
 * @param member distinguishes nodes of the same name: one that lost its disk, and its successor. Empty if that does not
 *     matter
 * @param token empty if the nodes share no secret. Otherwise {@value ClusterSecret#BYTES} bytes: a random number from
 *     the caller, a proof from the callee
 */
record Hello(
        int version,
        String cluster,
        String from,
        String to,
        String member,
        ByteString token,
        Spoken spoken,
        Lane lane) {

    private static final String WITHOUT_CLUSTER = "' does not belong to a cluster yet";

    static final int VERSION = 1;

    /** The protocol versions that this program speaks. */
    private static final Spoken OWN = new Spoken(1, 1);

    /** A range of protocol versions, both ends included. */
    record Spoken(int lowest, int highest) {

        /** Stands for a hello that names none. */
        static final Spoken NONE = new Spoken(0, 0);

        boolean meets(Spoken other) {
            return lowest <= other.highest && other.lowest <= highest;
        }

        @Override
        public String toString() {
            return lowest == highest ? "version " + lowest : "versions " + lowest + " to " + highest;
        }
    }

    Hello(String cluster, String from, String to) {
        this(VERSION, cluster, from, to, "", ByteString.EMPTY, OWN, Lane.ROOT);
    }

    Hello ofMember(String id) {
        return new Hello(version, cluster, from, to, id, token, spoken, lane);
    }

    Hello on(Lane other) {
        return new Hello(version, cluster, from, to, member, token, spoken, other);
    }

    Hello withToken(ByteString other) {
        return new Hello(version, cluster, from, to, member, other, spoken, lane);
    }

    byte[] encode() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(encodeProven());
        for (int each : new int[] {spoken.lowest, spoken.highest}) {
            out.write(each);
            out.write(each >>> 8);
        }
        if (lane != Lane.ROOT) {
            out.write(lane.code());
        }
        return out.toByteArray();
    }

    /** Encodes the fields that all versions of Varve know. A {@link ClusterSecret} proves these. */
    byte[] encodeProven() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(version);
        out.write(version >>> 8);
        for (String name : new String[] {cluster, from, to, member}) {
            write(out, name.getBytes(StandardCharsets.UTF_8));
        }
        write(out, token.toByteArray());
        return out.toByteArray();
    }

    private static void write(ByteArrayOutputStream out, byte[] bytes) {
        out.write(bytes.length);
        out.writeBytes(bytes);
    }

    /**
     * Decodes a hello, or returns null if the bytes are invalid. For another version only the version is read, because
     * its layout may differ. Bytes after the known fields belong to a later version and are ignored.
     */
    static @Nullable Hello decode(byte[] body) {
        try {
            ByteBuffer in = ByteBuffer.wrap(body);
            int version = u16(in);
            if (version != VERSION) {
                return new Hello(version, "", "", "", "", ByteString.EMPTY, Spoken.NONE, Lane.ROOT);
            }
            Hello hello = new Hello(
                    version,
                    name(in),
                    name(in),
                    name(in),
                    name(in),
                    ByteString.copyFrom(bytes(in)),
                    spoken(in),
                    Lane.ROOT);
            Lane lane = in.hasRemaining() ? Lane.of(in.get()) : Lane.ROOT;
            return lane == null ? null : hello.on(lane);
        } catch (BufferUnderflowException e) {
            return null;
        }
    }

    private static Spoken spoken(ByteBuffer in) {
        return in.hasRemaining() ? new Spoken(u16(in), u16(in)) : Spoken.NONE;
    }

    private static int u16(ByteBuffer in) {
        return Byte.toUnsignedInt(in.get()) | Byte.toUnsignedInt(in.get()) << 8;
    }

    private static String name(ByteBuffer in) {
        return new String(bytes(in), StandardCharsets.UTF_8);
    }

    private static byte[] bytes(ByteBuffer in) {
        byte[] bytes = new byte[Byte.toUnsignedInt(in.get())];
        in.get(bytes);
        return bytes;
    }

    /** Returns whether the sender belongs to no cluster yet and asks for the receiver's. */
    boolean asks() {
        return cluster.isEmpty();
    }

    /** Returns why the two sides have no protocol version in common, or null if they have one. */
    @Nullable
    String versionTrouble() {
        if (version == VERSION && spoken.equals(Spoken.NONE)) {
            return "node '" + from + "' runs version 0.1.0, which cannot be in a cluster with this one: upgrade it";
        }
        return version == VERSION && spoken.meets(OWN)
                ? null
                : "one node speaks " + OWN + " of the protocol between nodes, the other "
                        + (version == VERSION ? spoken : "version " + version)
                        + ": run versions of Varve that have a protocol version in common";
    }

    /** Returns the refusal of a node that is about to join a cluster. */
    static String withoutCluster(String node) {
        return "node '" + node + WITHOUT_CLUSTER;
    }

    /** Returns whether a refusal is one of {@link #withoutCluster}, which is usual while a cluster is founded. */
    static boolean isWithoutCluster(String refusal) {
        return refusal.endsWith(WITHOUT_CLUSTER);
    }

    /** Returns why this node refuses the sender, or null if it accepts it. Requires a common protocol version. */
    @Nullable
    String refusal(TransportIdentity self) {
        if (!asks() && !cluster.equals(self.cluster())) {
            if (self.cluster().equals(TransportIdentity.NO_CLUSTER)) {
                return withoutCluster(self.node());
            }
            if (cluster.equals(TransportIdentity.NO_CLUSTER)) { // It has not heard yet that the cluster is founded.
                return withoutCluster(from);
            }
            return "node '" + self.node() + "' belongs to cluster '" + self.cluster() + "', node '" + from
                    + "' to cluster '" + cluster + "'. A node that moves to the other cluster needs an empty"
                    + " directory";
        }
        if (!asks() && !to.equals(self.node())) {
            return "this is node '" + self.node() + "', not '" + to + "': the address that node '" + from
                    + "' uses for '" + to + "' is wrong";
        }
        return null;
    }
}
