package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.redis.Arguments;
import java.util.HexFormat;

/** Formats a command for {@code MONITOR} as Redis does, without secrets. A line is printable ASCII. */
final class MonitorLine {

    /** The arguments are cut where the line reaches this length. The sender's event loop formats them. */
    static final int LENGTH_MAX = 16 << 10;

    private static final String ESCAPED = "\\\"\n\r\t\u0007\b";
    private static final String ESCAPES = "\\\"nrtab";

    private MonitorLine() {}

    /** Returns the line in its encoding, which is the same in RESP2 and RESP3. */
    static byte[] of(long wallMicros, String client, Arguments arguments) {
        StringBuilder line = new StringBuilder("+")
                .append(wallMicros / 1_000_000)
                .append('.')
                .append(Long.toString(1_000_000 + wallMicros % 1_000_000), 1, 7)
                .append(" [" + arguments.database().number() + " " + client + "]");
        int open = openArguments(arguments);
        int next = 0;
        for (; next < arguments.size() && line.length() < LENGTH_MAX; next++) {
            if (next < open) {
                quote(line, arguments.bytes(next));
            } else {
                line.append(" \"(redacted)\"");
            }
        }
        if (next < arguments.size()) {
            line.append(" \"... (" + (arguments.size() - next) + " more arguments)\"");
        }
        return line.append("\r\n").toString().getBytes(US_ASCII);
    }

    /** Returns how many arguments, from the name on, are no secret. That holds for a mistyped command, too. */
    private static int openArguments(Arguments arguments) {
        if (arguments.is(0, "AUTH")) {
            return 1;
        }
        boolean mayHaveSecrets = arguments.is(0, "HELLO")
                || arguments.is(0, "ACL")
                || (arguments.is(0, "CONFIG") && arguments.is(1, "SET"));
        return mayHaveSecrets ? 2 : arguments.size();
    }

    private static void quote(StringBuilder line, byte[] argument) {
        line.append(" \"");
        int next = 0;
        for (; next < argument.length && line.length() < LENGTH_MAX; next++) {
            byte character = argument[next];
            int escape = ESCAPED.indexOf(character);
            if (escape >= 0) {
                line.append('\\').append(ESCAPES.charAt(escape));
            } else if (character >= ' ' && character <= '~') {
                line.append((char) character);
            } else {
                HexFormat.of().toHexDigits(line.append("\\x"), character);
            }
        }
        if (next < argument.length) {
            line.append("... (" + (argument.length - next) + " more bytes)");
        }
        line.append('"');
    }
}
