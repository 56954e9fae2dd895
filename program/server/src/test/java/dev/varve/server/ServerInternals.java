package dev.varve.server;

import dev.varve.service.keys.KeyValueService;
import java.lang.reflect.Field;

/** Reaches the private parts of a running server. */
final class ServerInternals {

    private ServerInternals() {}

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
