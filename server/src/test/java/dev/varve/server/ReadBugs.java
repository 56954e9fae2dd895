package dev.varve.server;

import dev.varve.service.keys.KeyValueService;
import java.lang.reflect.Field;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Reaches the reads of a running node of a cluster, to plant bugs in them. */
final class ReadBugs {

    private ReadBugs() {}

    /** Switches a {@code ShardReads.PlantedBug} on; null for none. */
    static void plant(VarveServer server, @Nullable String name) {
        try {
            Object reads = read(read(read(service(server).root().handover, "successor"), "object"), "reads");
            Field bug = field(reads, "bug");
            bug.set(
                    reads,
                    Arrays.stream(bug.getType().getEnumConstants())
                            .filter(each -> each.toString().equals(name))
                            .findAny()
                            .orElse(null));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    static KeyValueService service(VarveServer server) {
        return server.core().node().services().keys();
    }

    static Object read(Object owner, String name) throws ReflectiveOperationException {
        return field(owner, name).get(owner);
    }

    private static Field field(Object owner, String name) throws NoSuchFieldException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
