package dev.varve.systemtests;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.testkit.network.FreePort;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** What a server tells systemd, whose socket is one of this test. */
@EnabledOnOs(OS.LINUX)
@Tag("proof")
class ServiceManagerTest {

    @TempDir
    private Path directory;

    /** A Unix socket that receives datagrams. Java has none. For one thread. */
    @SuppressWarnings("restricted")
    private static final class Receiver implements AutoCloseable {

        private static final int AF_UNIX = 1;
        private static final int SOCK_DGRAM = 2;
        private static final int MSG_DONTWAIT = 0x40;

        private final Arena arena = Arena.ofConfined();
        private final int socket;

        Receiver(Path path) throws Throwable {
            socket = (int) call("socket", JAVA_INT, AF_UNIX, SOCK_DGRAM, 0);
            byte[] name = path.toString().getBytes(UTF_8);
            MemorySegment address = arena.allocate(Short.BYTES + name.length + 1L, Short.BYTES);
            address.set(JAVA_SHORT, 0, (short) AF_UNIX);
            MemorySegment.copy(name, 0, address, JAVA_BYTE, Short.BYTES, name.length);
            assertThat(call("bind", JAVA_INT, socket, address, (int) address.byteSize()))
                    .isEqualTo(0);
        }

        private static Object call(String function, MemoryLayout result, Object... arguments) throws Throwable {
            MemoryLayout[] layouts = new MemoryLayout[arguments.length];
            for (int i = 0; i < arguments.length; i++) {
                layouts[i] = switch (arguments[i]) {
                    case Integer _ -> JAVA_INT;
                    case Long _ -> JAVA_LONG;
                    default -> ADDRESS;
                };
            }
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(
                            linker.defaultLookup().findOrThrow(function), FunctionDescriptor.of(result, layouts))
                    .invokeWithArguments(arguments);
        }

        /** The next datagram, or an empty text if there is none. */
        String receive() {
            MemorySegment buffer = arena.allocate(256);
            try {
                long length = (long) call("recv", JAVA_LONG, socket, buffer, buffer.byteSize(), MSG_DONTWAIT);
                return new String(buffer.asSlice(0, Math.max(length, 0)).toArray(JAVA_BYTE), UTF_8);
            } catch (Throwable e) {
                throw new AssertionError(e);
            }
        }

        @Override
        public void close() {
            try {
                assertThat(call("close", JAVA_INT, socket)).isEqualTo(0);
            } catch (Throwable e) {
                throw new AssertionError(e);
            }
            arena.close();
        }
    }

    private ServerProcess server(Path socket, String... arguments) throws Exception {
        return new ServerProcess(
                directory,
                line -> {
                    List<String> command = new ArrayList<>(List.of("env", "NOTIFY_SOCKET=" + socket));
                    command.addAll(Program.command(List.of("-Xmx256m"), line));
                    return command;
                },
                arguments);
    }

    /** This node waits for another one that does not exist. It is started all the same: systemd must not end it. */
    @Test
    void aNodeIsReadyForSystemdWhenItAnswersProbesAlthoughItHasNoStoreYet() throws Throwable {
        Path socket = directory.resolve("notify");
        try (Receiver receiver = new Receiver(socket);
                ServerProcess node = server(
                        socket, "--raft", "127.0.0.1:0", "--peers", "b=127.0.0.1:" + FreePort.find(), "--bootstrap")) {
            node.launch();
            node.await("READY=1", () -> receiver.receive().equals("READY=1"));
            try (VarveClient client = node.client()) {
                assertThat(ToolClient.of(client).page("/livez").status()).isEqualTo(200);
                assertThat(ToolClient.of(client).page("/readyz").status()).isEqualTo(503);
            }
        }
    }

    @Test
    void aServerTellsSystemdOnceThatItIsReadyAndThenThatItStops() throws Throwable {
        Path socket = directory.resolve("notify");
        try (Receiver receiver = new Receiver(socket);
                ServerProcess server = server(socket).start()) {
            server.await("READY=1", () -> receiver.receive().equals("READY=1"));
            assertThat(server.stop()).isZero();
            assertThat(receiver.receive()).isEqualTo("STOPPING=1");
        }
    }

    @Test
    void aServerStartsEvenIfNobodyReceives() throws Exception {
        try (ServerProcess server = server(directory.resolve("nobody")).start()) {
            assertThat(server.log()).contains("READY=1", "nobody: No such file");
        }
    }
}
