package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.commands.Write;
import dev.varve.replication.messages.Commands;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CommandLevelTest {

    private int level;
    private @Nullable Consumer<@Nullable StoreException> raised;
    private final List<String> log = new ArrayList<>();
    private final CommandLevel commandLevel =
            new CommandLevel((wanted, deadlineNanos, callback) -> raised = callback, () -> level);

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private void submit(String name, Command command) {
        if (commandLevel.isReached(command)) {
            log.add(name);
            return;
        }
        Consumer<Outcome> callback = answered -> {
            switch (answered) {
                case Outcome.Committed _ -> {}
                case Outcome.ConditionFailed _ -> {}
                case Outcome.Failed _ -> {
                    log.add(name + " failed");
                }
            }
        };
        commandLevel.await(command, Long.MAX_VALUE, callback, () -> log.add(name));
    }

    private void submitAll() {
        submit("count a", Commands.of(new Write().increment(bytes("a"), 1)));
        submit("put b", Commands.put(bytes("b"), bytes("1")));
        submit("put a", Commands.put(bytes("a"), bytes("1")));
        submit("delete all", Commands.of(new Write().deleteRange(KeyRange.all())));
        submit("put c", Commands.put(bytes("c"), bytes("1")));
        assertThat(log).containsExactly("put b");
    }

    @Test
    void commandsOnTheSameKeysWaitInOrder() {
        submitAll();

        level = ClusterLevel.DEADLINES;
        Objects.requireNonNull(raised).accept(null);

        assertThat(log).containsExactly("put b", "count a", "put a", "delete all", "put c");
        submit("count c", Commands.of(new Write().increment(bytes("c"), 1)));
        assertThat(log).endsWith("count c");
    }

    @Test
    void onlyCommandsThatNeedTheLevelFailWithoutIt() {
        submitAll();

        Objects.requireNonNull(raised).accept(new StoreException(StoreException.Kind.NO_LEADER, "no leader"));

        assertThat(log).containsExactly("put b", "count a failed", "put a", "delete all", "put c");
    }
}
