package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommandDecoderTest {

    private final CommandSize size = new CommandSize(Long.MAX_VALUE);
    private final CommandDecoder decoder = new CommandDecoder(8 << 20, 512 << 20, size);

    /** Decodes as a client with rights, whose commands get all the memory that they need. */
    private List<String> decode(ByteBuf in) throws ProtocolException {
        List<String> commands = new ArrayList<>();
        while (true) {
            switch (decoder.decode(in, false)) {
                case LONG_VALUE -> throw new AssertionError("this decoder takes no uploads");
                case INPUT -> {
                    return commands;
                }
                case MEMORY -> size.grant(size.memoryBytes());
                case COMMAND -> {
                    List<String> words = new ArrayList<>();
                    for (byte[] argument : decoder.take()) {
                        words.add(new String(argument, ISO_8859_1));
                    }
                    commands.add(String.join("|", words));
                }
            }
        }
    }

    private List<String> decode(String text) throws ProtocolException {
        return decode(Unpooled.copiedBuffer(text, ISO_8859_1));
    }

    private static String array(String... arguments) {
        StringBuilder text = new StringBuilder("*" + arguments.length + "\r\n");
        for (String argument : arguments) {
            text.append('$')
                    .append(argument.length())
                    .append("\r\n")
                    .append(argument)
                    .append("\r\n");
        }
        return text.toString();
    }

    @Test
    void commandsArriveWholeHoweverTheirBytesAreCut() throws Exception {
        String large = "v".repeat(40_000);
        String sent =
                array("SET", "k", "") + array("SET", "k", large) + "PING \"a b\"\r\n\r\n*0\r\n" + array("GET", "k");
        List<String> expected = List.of("SET|k|", "SET|k|" + large, "PING|a b", "GET|k");
        Random random = new Random(7);
        for (int run = 0; run < 50; run++) {
            ByteBuf all = Unpooled.copiedBuffer(sent, ISO_8859_1);
            ByteBuf arrived = Unpooled.buffer();
            List<String> commands = new ArrayList<>();
            while (all.isReadable()) {
                int length = 1 + random.nextInt(run % 2 == 0 ? 20 : 30_000);
                arrived.writeBytes(all, Math.min(length, all.readableBytes()));
                commands.addAll(decode(arrived));
            }
            assertThat(commands).isEqualTo(expected);
        }
    }

    @Test
    void aLargeCommandWaitsForMemory() throws Exception {
        ByteBuf in = Unpooled.copiedBuffer("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\nabc", ISO_8859_1);
        assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.MEMORY);
        assertThat(size.bytes()).isBetween(100_004L, 100_200L);
        size.grant(size.memoryBytes());
        assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.INPUT);
    }

    @Test
    void theCommandBehindADroppedOneIsRead() throws Exception {
        ByteBuf in = Unpooled.copiedBuffer(array("SET", "k", "v".repeat(50_000)) + array("PING"), ISO_8859_1);
        assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.MEMORY);
        decoder.drop();
        assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.COMMAND);
        assertThat(decoder.isDropped()).isTrue();
        assertThat(new String(decoder.take()[0], ISO_8859_1)).isEqualTo("SET");
        assertThat(decode(in)).containsExactly("PING");
        assertThat(decoder.isDropped()).isFalse();
    }

    /** Otherwise a command that has only lacked memory would be called too large. */
    @Test
    void aDroppedCommandKeepsTheLimitOfItsOptions() throws Exception {
        String compared = array("SET", "k", "new", "IFEQ", "v".repeat(50_000));
        ByteBuf in = Unpooled.copiedBuffer(compared + array("SET", "k", "v".repeat(50_000)), ISO_8859_1);
        for (boolean compares : List.of(true, false)) {
            assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.MEMORY);
            decoder.drop();
            assertThat(decoder.decode(in, false)).isEqualTo(CommandDecoder.State.COMMAND);
            assertThat(decoder.mayExceedValue()).isEqualTo(compares);
            var _ = decoder.take();
        }
    }

    /** The texts are those of Redis 7.0. */
    @ParameterizedTest
    @CsvSource(
            quoteCharacter = '`',
            value = {
                "*x, invalid multibulk length",
                "*3000000000, invalid multibulk length",
                "*1 $-1, invalid bulk length",
                "*1 $01, invalid bulk length",
                "*1 $600000000, invalid bulk length",
                "*1 3, `expected '$', got '3'`",
                "GET \"a, unbalanced quotes in request",
                "GET \"a\"b, unbalanced quotes in request"
            })
    void otherBytesAreRefused(String sent, String message) {
        String lines = sent.startsWith("*") ? sent.replace(" ", "\r\n") : sent;
        assertThatThrownBy(() -> decode(lines + "\r\n"))
                .isInstanceOf(ProtocolException.class)
                .hasMessage(message);
    }

    @Test
    void aClientWithoutRightsSendsOnlySmallCommands() throws Exception {
        ByteBuf ten = Unpooled.copiedBuffer(
                array(new String[] {"a", "a", "a", "a", "a", "a", "a", "a", "a", "a"}), ISO_8859_1);
        assertThat(decoder.decode(ten, true)).isEqualTo(CommandDecoder.State.COMMAND);
        ByteBuf eleven = Unpooled.copiedBuffer("*11\r\n", ISO_8859_1);
        assertThatThrownBy(() -> decoder.decode(eleven, true)).hasMessage("unauthenticated multibulk length");
        ByteBuf large = Unpooled.copiedBuffer("*1\r\n$16385\r\n", ISO_8859_1);
        assertThatThrownBy(() -> new CommandDecoder(8 << 20, 512 << 20, size).decode(large, true))
                .hasMessage("unauthenticated bulk length");
    }

    @Test
    void aLineWithoutEndIsRefused() {
        assertThatThrownBy(() -> decode("x".repeat(70_000))).hasMessage("too big inline request");
        assertThatThrownBy(() -> decode("*" + "1".repeat(70_000))).hasMessage("too big mbulk count string");
    }

    @Test
    void keysThatGetAPrefixAreChargedWithTheirCopies() throws Exception {
        String command = array("EXISTS", "k".repeat(5_000), "l".repeat(5_000));
        decode(command);
        assertThat(size.chargedBytes()).isEqualTo(size.memoryBytes());

        size.setCopiesKeys(true);
        ByteBuf in = Unpooled.copiedBuffer(command, ISO_8859_1);
        while (decoder.decode(in, false) == CommandDecoder.State.MEMORY) {
            size.grant(size.chargedBytes());
        }
        assertThat(size.chargedBytes() - size.memoryBytes()).isEqualTo(2L * ("EXISTS".length() + 10_000));
    }
}
