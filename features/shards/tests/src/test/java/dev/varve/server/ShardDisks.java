package dev.varve.server;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The real file system, on which the fsyncs of one shard can be held up. That shard then commits nothing. */
final class ShardDisks {

    /** A part of the paths whose fsyncs wait, or null. Guarded by this. */
    private @Nullable String held;

    /** Whether merges and garbage collection wait before they create a file. Guarded by this. */
    private boolean holdsMerges;

    Environment environment() {
        Environment system = Environment.system();
        return new Environment(
                proxy(FileSystem.class, system.files(), ""), system.ticker(), system.wallClock(), system.random());
    }

    /** Holds up the fsyncs of a shard, and lets all others go on. */
    synchronized void hold(int shard) {
        held = "/shards/" + shard + "/";
        notifyAll();
    }

    /** Holds up the merges and the garbage collection of all shards. */
    synchronized void holdMerges() {
        holdsMerges = true;
    }

    synchronized void release() {
        held = null;
        holdsMerges = false;
        notifyAll();
    }

    private synchronized void pass(String path) throws InterruptedException {
        while (held != null && path.contains(held)) {
            wait();
        }
    }

    private synchronized void passMerge() throws InterruptedException {
        while (holdsMerges) {
            wait();
        }
    }

    private <T> T proxy(Class<T> type, T target, String path) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(),
                new Class<?>[] {type},
                (self, method, arguments) -> call(target, path, method, arguments)));
    }

    private Object call(Object target, String path, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("sync")) {
            pass(path);
        } else if (method.getName().equals("create")
                && Thread.currentThread().getName().startsWith("varve-compactor-")) {
            passMerge();
        }
        try {
            Object result = method.invoke(target, arguments);
            return result instanceof StoreFile file && arguments[0] instanceof Path opened
                    ? proxy(StoreFile.class, file, opened.toString())
                    : result;
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }
}
