package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FrameKind;
import dev.varve.testkit.network.FreePort;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The stores of version 0.4.0 without shards. The servers also have fields that expire, large writes, the
 * {@link ReleasedAdditions} and a {@link ReleasedMove}. {@link ReleasedShards040Test} has the shards.
 */
class ReleasedStores040Test extends ReleasedStoresContract {

    ReleasedStores040Test() {
        super("0.4.0");
    }

    @Test
    @Tag("proof")
    void theLogOfTheClusterHasLargeWrites() throws Exception {
        ReleasedArchive.unpack("0.4.0/cluster", directory);
        assertThat(ReleasedLog.read(directory.resolve("n1/data")).kinds()).contains(FrameKind.PART, FrameKind.COMMIT);
    }

    @Test
    @Tag("proof")
    void theMoveOfASingleServerIsFinished() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/server", directory);
        int redisPort = FreePort.find();
        try (ServerProcess server = ReleasedServers.server(directory.resolve("server"), redisPort)) {
            ReleasedMove.finish(server.start(), redisPort, archive);
        }
    }
}
