package dev.varve.bench.check;

import dev.varve.cli.Failure;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;

/** Reads replies, and fails at errors and missing keys. A build must not look fast because it refuses the work. */
final class Replies {

    private static final String LENGTH = "Content-Length:";

    private Replies() {}

    static void readHttp(InputStream in) throws IOException {
        String status = line(in);
        if (!status.startsWith("HTTP/1.1 2")) {
            throw new Failure("A server answered " + status);
        }
        long length = 0;
        for (String header = line(in); !header.isEmpty(); header = line(in)) {
            if (header.regionMatches(true, 0, LENGTH, 0, LENGTH.length())) {
                length = Long.parseLong(header.substring(LENGTH.length()).strip());
            }
        }
        in.skipNBytes(length);
    }

    static void readRedis(InputStream in) throws IOException {
        String line = line(in);
        if (line.startsWith("$") && !line.equals("$-1")) {
            in.skipNBytes(Long.parseLong(line.substring(1)) + 2);
        } else if (line.startsWith("*") && !line.equals("*-1")) {
            for (int left = Integer.parseInt(line.substring(1)); left > 0; left--) {
                readRedis(in);
            }
        } else if (!line.startsWith("+") && !line.startsWith(":")) {
            throw new Failure("A server answered " + line);
        }
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the server closed the connection");
            }
            line.append((char) next);
        }
        return line.toString().stripTrailing();
    }
}
