package dev.varve.transfer.text;

import dev.varve.transfer.TransferException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.stream.Stream;

/** Recognizes the own files of etcd, which import does not read, in order to name the command that helps. */
public final class EtcdFiles {

    /** A database of bbolt begins with the header of its page 0, and then has its magic number. */
    private static final byte[] BEGIN = HexFormat.of().parseHex("00000000000000000400000000000000edda0ced");

    private EtcdFiles() {}

    /** Returns the sentence that says what import takes from etcd. */
    public static String advice() {
        return "From a running etcd, import the output of 'etcdctl get --prefix \"\" -w json'.";
    }

    /** Returns the same bytes, or throws a {@link TransferException} if they are a snapshot. */
    static InputStream refuseSnapshot(String name, InputStream content) throws IOException {
        InputStream in = new BufferedInputStream(content);
        in.mark(BEGIN.length);
        int matched = 0;
        while (matched < BEGIN.length && in.read() == Byte.toUnsignedInt(BEGIN[matched])) {
            matched++; // Byte by byte, since a pipe with text may give no more for now.
        }
        if (matched == BEGIN.length) {
            throw new TransferException(name + " is a snapshot of etcd. Restore it into an etcd first. " + advice());
        }
        in.reset();
        return in;
    }

    /** Throws a {@link TransferException} for the data directory of etcd. */
    public static void refuseDirectory(Path directory) {
        if (Stream.of("member/snap/db", "snap/db").map(directory::resolve).anyMatch(Files::isRegularFile)) {
            throw new TransferException(directory + " is a data directory of etcd. To store each file as a value, add"
                    + " --format dir. " + advice());
        }
    }
}
