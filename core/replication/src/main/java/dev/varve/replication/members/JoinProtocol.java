package dev.varve.replication.members;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import java.util.Map;

/**
 * The messages by which a node becomes a member. {@link JoinRequester} asks, and {@link JoinAdmission} answers. Nodes
 * of older versions omit the last fields of a message.
 */
final class JoinProtocol {

    /** How long a node waits for the answer to one of these messages. */
    static final long ANSWER_MILLIS = 2000;

    private JoinProtocol() {}

    /**
     * A node asks to become a member.
     *
     * @param member its id as a member
     * @param wasMember true if it takes itself for a member already
     * @param lastIndex the last entry of its log
     * @param level the highest cluster level that it can read
     * @param address the address at which it listens; empty if it does not know it
     * @param expectedBy a member that has the node among its {@code --peers}, or empty
     * @param epoch the epoch of its term
     * @param valueBytes the largest value that it can replicate; 0 if it does not say
     */
    record Request(
            String member,
            boolean wasMember,
            long lastIndex,
            int level,
            String address,
            String expectedBy,
            int epoch,
            int valueBytes) {

        byte[] encode() {
            BodyWriter out = new BodyWriter(128)
                    .text(member)
                    .u8(wasMember ? 1 : 0)
                    .i64(lastIndex)
                    .i32(level)
                    .text(address)
                    .text(expectedBy);
            return valueBytes == 0
                    ? withEpoch(out, epoch)
                    : out.i32(epoch).i32(valueBytes).bytes();
        }

        static Request decode(byte[] body) {
            BodyReader in = new BodyReader(body);
            return new Request(
                    in.text(),
                    in.u8() != 0,
                    in.i64(),
                    in.i32Or(0),
                    in.textOr(""),
                    in.textOr(""),
                    in.i32Or(0),
                    in.i32Or(0));
        }
    }

    /**
     * The answer to a {@link Request}.
     *
     * @param behind true if the node must fetch a checkpoint first
     * @param refusal why the node may not join; empty if it may, or if another node decides
     * @param addresses the addresses of the members, by the names of their nodes
     * @param expected true if the answering node has the asking one among its {@code --peers}
     * @param trouble why the last attempt to add the node failed, or empty
     * @param epoch the epoch of the answering node's term
     */
    record Answer(
            boolean behind,
            String refusal,
            Map<String, String> addresses,
            boolean expected,
            String trouble,
            int epoch) {

        byte[] encode() {
            BodyWriter out = new BodyWriter(128)
                    .u8(behind ? 1 : 0)
                    .text(refusal)
                    .text(PeerAddressBook.text(addresses))
                    .u8(expected ? 1 : 0)
                    .text(trouble);
            return withEpoch(out, epoch);
        }

        static Answer decode(byte[] body) {
            BodyReader in = new BodyReader(body);
            return new Answer(
                    in.u8() != 0,
                    in.text(),
                    PeerAddressBook.parse(in.textOr("")),
                    in.u8Or(0) != 0,
                    in.textOr(""),
                    in.i32Or(0));
        }
    }

    /**
     * Tells a member that a second process has asked to join under the name of its node.
     *
     * @param member the id of that process
     * @param address its address, or empty
     */
    record Namesake(String member, String address) {

        byte[] encode() {
            return new BodyWriter(64).text(member).text(address).bytes();
        }

        static Namesake decode(byte[] body) {
            BodyReader in = new BodyReader(body);
            return new Namesake(in.text(), in.text());
        }
    }

    /** Only a root that was recovered sends its epoch. */
    private static byte[] withEpoch(BodyWriter out, int epoch) {
        return (epoch == 0 ? out : out.i32(epoch)).bytes();
    }

    /** The refusal of a node that was removed. The asking side recognizes it by its text. */
    static String removed(String node) {
        return "node '" + node + "' was removed from the cluster; to add it again, run 'varve cluster add " + node
                + "' and start it with an empty data directory";
    }
}
