package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class NodeSearchTest {

    private static final int PORT = 7080;

    private final List<String> record = new ArrayList<>();
    private final Map<String, String> running = new HashMap<>();
    private final List<String> asked = new ArrayList<>();

    private final NodeSearch search =
            new NodeSearch(InetSocketAddress.createUnresolved("kv", PORT), this::resolve, this::nodeAt);
    private final PeerAddressBook book = new PeerAddressBook(Map.of(), search);

    private List<InetAddress> resolve(String host) throws UnknownHostException {
        if (record.isEmpty()) {
            throw new UnknownHostException(host);
        }
        List<InetAddress> addresses = new ArrayList<>();
        for (String each : record) {
            addresses.add(InetAddress.getByName(each));
        }
        return addresses;
    }

    private String nodeAt(InetSocketAddress address) throws IOException {
        String host = address.getAddress().getHostAddress();
        asked.add(host);
        String node = running.get(host);
        if (node == null) {
            throw new IOException("connection refused");
        }
        return node;
    }

    private static InetSocketAddress at(String host) {
        return new InetSocketAddress(host, PORT);
    }

    @Test
    void nodesAreFoundAndRememberedWhileTheRecordIsIncomplete() {
        book.refresh();
        assertThat(book.troubles()).containsKey("kv");
        record.addAll(List.of("10.0.0.1", "10.0.0.2", "10.0.0.3"));
        running.putAll(Map.of("10.0.0.1", "a", "10.0.0.2", "b"));
        book.refresh();
        assertThat(book.names()).containsExactly("a", "b");
        assertThat(book.troubles()).containsOnlyKeys("10.0.0.3");
        record.removeFirst();
        book.refresh();
        assertThat(book.resolve("a")).isEqualTo(at("10.0.0.1"));
        assertThat(book.isExpected("b")).isTrue();
        assertThat(book.isExpected("c")).isFalse();
        assertThat(asked).as("each node is asked once").containsExactly("10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.3");
    }

    @Test
    void addressesOfAFamilyOnWhichNoNodeListensAreNotAwaited() {
        record.addAll(List.of("10.0.0.1", "fd00::1", "10.0.0.2", "fd00::2"));
        running.put("10.0.0.1", "a");
        book.refresh();
        assertThat(book.troubles()).containsOnlyKeys("10.0.0.2");
    }

    @Test
    void aNodeIsFollowedToItsNewAddress() {
        record.addAll(List.of("10.0.0.1", "10.0.0.2"));
        running.putAll(Map.of("10.0.0.1", "a", "10.0.0.2", "b"));
        book.refresh();
        book.unreachable("b", at("10.0.0.2"));
        record.set(1, "10.0.0.4");
        running.put("10.0.0.4", "b");
        book.refresh();
        assertThat(book.resolve("b")).isEqualTo(at("10.0.0.4"));
    }

    @Test
    void anAddressThatAnotherNodeHasTakenOverIsNotThatOfTheFormerNode() {
        record.add("10.0.0.1");
        running.put("10.0.0.1", "a");
        book.refresh();
        book.unreachable("a", at("10.0.0.1"));
        running.put("10.0.0.1", "b");
        book.refresh();
        assertThat(book.resolve("b")).isEqualTo(at("10.0.0.1"));
        assertThat(book.resolve("a")).isNull();
    }
}
