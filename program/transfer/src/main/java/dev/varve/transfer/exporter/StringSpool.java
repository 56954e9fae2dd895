package dev.varve.transfer.exporter;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.varve.client.CollectionPart;
import dev.varve.redis.StringItem;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Joins the parts of a string in a temporary file. An answer can break off between two parts, and a zip file cannot
 * take back half an entry. On Linux and macOS the file has no name, so even a killed export leaves nothing.
 */
final class StringSpool implements Closeable {

    private final FileChannel file;

    StringSpool(Path directory) throws IOException {
        file = FileChannel.open(Files.createTempFile(directory, ".varve-", ".part"), READ, WRITE, DELETE_ON_CLOSE);
    }

    /** Adds the next part, and returns whether the string is complete. The gaps between items read as zeros. */
    boolean add(CollectionPart part) throws IOException {
        boolean isComplete = false;
        for (List<byte[]> strings : part.items()) {
            StringItem item = StringItem.of(strings);
            Channels.newOutputStream(file.position(item.offset())).write(item.bytes());
            isComplete = item.isLast();
        }
        return isComplete;
    }

    long length() throws IOException {
        return file.size();
    }

    InputStream content() throws IOException {
        return Channels.newInputStream(file.position(0));
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
