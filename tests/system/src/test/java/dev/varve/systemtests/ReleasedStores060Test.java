package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The stores of version 0.6.0 without shards. Those of servers also have keys of up to 16 KiB. */
@Tag("proof")
class ReleasedStores060Test extends ReleasedStoresContract {

    ReleasedStores060Test() {
        super("0.6.0");
    }

    @ParameterizedTest
    @ValueSource(strings = {"server", "cluster", "shards", "repository"})
    void theListsHaveLongKeys(String name) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/" + name, directory);
        assertThat(archive.list("keys", " ").stream().map(fields -> fields[0].length() / 2))
                .contains(4097, 16 << 10);
    }
}
