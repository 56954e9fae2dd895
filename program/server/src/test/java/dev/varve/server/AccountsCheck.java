package dev.varve.server;

import dev.varve.storage.memory.Allocator;
import dev.varve.testkit.EmptyAccounts;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Checks that the servers in the fields of a test have {@linkplain EmptyAccounts empty accounts} when the test stops
 * them. JUnit finds this extension by itself, so it covers each test of this module.
 */
public final class AccountsCheck implements InvocationInterceptor {

    @Override
    public void interceptAfterEachMethod(
            Invocation<@Nullable Void> stop, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        check(stop, method);
    }

    @Override
    public void interceptAfterAllMethod(
            Invocation<@Nullable Void> stop, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        check(stop, method);
    }

    private static void check(Invocation<@Nullable Void> stop, ReflectiveInvocationContext<Method> method)
            throws Throwable {
        Object test = method.getTarget().orElse(null);
        Map<String, Allocator> allocators = new HashMap<>();
        for (Field field : ReflectionSupport.findFields(
                method.getTargetClass(),
                each -> each.getType() == VarveServer.class && Modifier.isStatic(each.getModifiers()) == (test == null),
                HierarchyTraversalMode.TOP_DOWN)) {
            if (ReflectionSupport.tryToReadFieldValue(field, test).get() instanceof VarveServer server) {
                allocators.put(field.getName(), Accounts.of(server));
            }
        }
        @Nullable Throwable[] failure = new Throwable[1];
        EmptyAccounts.stop(allocators, () -> {
            try {
                stop.proceed();
            } catch (Throwable e) {
                failure[0] = e;
            }
        });
        if (failure[0] != null) {
            throw failure[0];
        }
    }
}
