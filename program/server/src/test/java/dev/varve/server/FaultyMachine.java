package dev.varve.server;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.util.Objects;

/**
 * Real files on a machine that is healthy until a test changes it. Its space and its fsyncs are invented, so that the
 * machine which runs the test does not matter.
 */
final class FaultyMachine {

    volatile String fileSystem = "ext4";
    volatile long freeBytes = 1L << 39;
    volatile Duration syncTime = Duration.ZERO;
    volatile boolean syncsHang;
    volatile boolean syncsFail;
    volatile boolean createsFail;
    volatile boolean checksFail;
    volatile boolean checksHang;

    /** The reads of the thread with this name fail. */
    volatile String failingReader = "";

    volatile Duration clockAhead = Duration.ZERO;

    Environment environment() {
        Environment system = Environment.system();
        return new Environment(
                proxy(FileSystem.class, system.files()),
                system.ticker(),
                () -> system.wallClock().instant().plus(clockAhead),
                system.random());
    }

    private <T> T proxy(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(), new Class<?>[] {type}, (self, method, arguments) -> switch (method.getName()) {
                    case "kind" -> fileSystem;
                    case "usableBytes" -> freeBytes;
                    case "totalBytes" -> totalBytes();
                    case "sync" -> sync();
                    case "create" -> create(target, method, arguments);
                    default -> call(target, method, arguments);
                }));
    }

    private long totalBytes() throws InterruptedException {
        boolean isCheck = Thread.currentThread().getName().equals("varve-checks");
        while (checksHang && isCheck) {
            Thread.sleep(10);
        }
        if (checksFail && isCheck) {
            throw new IllegalStateException("the check fails");
        }
        return 1L << 40;
    }

    private boolean sync() throws IOException, InterruptedException {
        Thread.sleep(syncTime);
        while (syncsHang) {
            Thread.sleep(10);
        }
        if (syncsFail) {
            throw new IOException("Input/output error");
        }
        return true;
    }

    private Object create(Object target, Method method, Object[] arguments) throws Throwable {
        if (createsFail) {
            throw new AccessDeniedException(arguments[0].toString());
        }
        return call(target, method, arguments);
    }

    private Object call(Object target, Method method, Object[] arguments) throws Throwable {
        if (method.getName().startsWith("read")
                && !failingReader.isEmpty()
                && Thread.currentThread().getName().equals(failingReader)) {
            throw new IOException("Input/output error");
        }
        try {
            Object result = method.invoke(target, arguments);
            return result instanceof StoreFile file ? proxy(StoreFile.class, file) : result;
        } catch (InvocationTargetException e) {
            throw Objects.requireNonNull(e.getCause());
        }
    }
}
