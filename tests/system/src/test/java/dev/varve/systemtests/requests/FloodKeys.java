package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.Wire.Answer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The keys of the flood, by their prefixes. Data that a row has only read stay for the next row. */
final class FloodKeys {

    /** @param inBothKeys whether the second key has the data too */
    private record Contents(FloodData data, int valueBytes, int pieces, boolean inBothKeys) {}

    private final FloodServers servers;

    /** The prefixes of each input that has keys, by the first one. */
    private final Map<String, List<String>> written = new ConcurrentHashMap<>();

    private final Set<String> used = ConcurrentHashMap.newKeySet();
    private final Map<String, Contents> unchanged = new ConcurrentHashMap<>();

    FloodKeys(FloodServers servers) {
        this.servers = servers;
    }

    /** Gives the prefixes of an input these data, and no other keys. */
    void plant(List<String> prefixes, Input input, FloodData data, boolean inBothKeys) {
        Contents contents = new Contents(data, input.value().length(), input.repeats(), inBothKeys);
        used.add(input.prefix());
        if (contents.equals(unchanged.get(input.prefix()))) {
            return;
        }
        delete(input.prefix());
        written.put(input.prefix(), prefixes);
        List<List<String>> commands = new ArrayList<>(data.commands(input));
        if (inBothKeys) {
            commands.addAll(data.commands(input.withKey(input.other())));
        }
        for (List<String> command : commands) {
            FloodClient root = new FloodClient(servers, "root", 0);
            Answer answer = root.call(command);
            assertThat(answer.isError() && root.repetitions() == 0)
                    .as("%s for %s fails: %s", command.getFirst(), contents, answer)
                    .isFalse();
        }
        unchanged.put(input.prefix(), contents);
    }

    /** Notes that a request may have changed the keys with this prefix. */
    void changed(String prefix) {
        unchanged.keySet().removeIf(each -> each.startsWith(prefix));
    }

    /** Deletes the keys that were changed, or not used since the last call. */
    void deleteStale() {
        for (String prefix : written.keySet()) {
            if (!used.contains(prefix) || !unchanged.containsKey(prefix)) {
                delete(prefix);
            }
        }
        used.clear();
    }

    private void delete(String prefix) {
        unchanged.remove(prefix);
        for (String each : written.getOrDefault(prefix, List.of())) {
            servers.asRoot("DELETE /v1/keys?all=true&prefix=" + each, "");
        }
        written.remove(prefix);
    }
}
