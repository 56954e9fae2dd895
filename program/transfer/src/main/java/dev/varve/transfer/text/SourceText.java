package dev.varve.transfer.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Source;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/** The text of a source, which may be compressed: UTF-8 whose beginning can be seen before it is read. */
public final class SourceText implements AutoCloseable {

    /** The length of {@link #head}. */
    private static final int HEAD_BYTES = 64 << 10;

    private final String name;
    private final CountedInput in;
    private final String state;
    private final long size;
    /** Temporary files with text that {@link #containsString} has read ahead. */
    private final List<FileChannel> readAhead = new ArrayList<>();

    private BufferedInputStream text;
    private long reported;

    private SourceText(String name, InputStream in, String state, long size) throws IOException {
        this.name = name;
        this.in = new CountedInput(in);
        this.text = new BufferedInputStream(decoded(name, this.in), HEAD_BYTES);
        this.state = state;
        this.size = size;
    }

    private static InputStream decoded(String name, InputStream in) throws IOException {
        return new TextInput(name, EtcdFiles.refuseSnapshot(name, Unpacked.open(name, in)));
    }

    /**
     * Reads the file once, to see that it is text before there is an item.
     *
     * @param checked receives how many more bytes were read
     * @throws TransferException if it is no text
     */
    public static SourceText file(Path file, LongConsumer checked) throws IOException {
        String name = file.toString();
        CountedInput in = new CountedInput(Files.newInputStream(file));
        try (InputStream text = decoded(name, in)) {
            byte[] buffer = new byte[HEAD_BYTES];
            for (long before = 0; text.read(buffer) >= 0; before = in.count()) {
                checked.accept(in.count() - before);
            }
        } catch (IOException e) {
            throw new TransferException(name + ": " + Wording.failure(e), e);
        }
        long size = Files.size(file);
        String state =
                ", " + size + " bytes, " + Files.getLastModifiedTime(file).toMillis();
        return new SourceText(name, Files.newInputStream(file), state, size);
    }

    /**
     * Standard input, or a pipe: whether it is the same again, only the user knows.
     *
     * @param name for messages
     */
    public static SourceText stream(String name, InputStream in) throws IOException {
        return new SourceText(name, in, " of " + name, -1);
    }

    /** Names the source in messages. */
    public String name() {
        return name;
    }

    /** The text that is still to be read. */
    public InputStream text() {
        return text;
    }

    /**
     * The beginning of the text, before any of it is read: all of it if it is shorter than {@link #HEAD_BYTES}. Waits
     * until a pipe has given as much.
     */
    public byte[] head() throws IOException {
        text.mark(HEAD_BYTES);
        byte[] head = text.readNBytes(HEAD_BYTES);
        text.reset();
        return head;
    }

    /**
     * Returns whether the text contains a word in quotation marks, before any of it is read. What must be read beyond
     * the {@link #head} to know this is kept in a temporary file, since a pipe gives it only once. Afterwards, ask for
     * {@link #text} again.
     */
    public boolean containsString(String word) throws IOException {
        String wanted = '"' + word + '"';
        byte[] head = head();
        boolean found = new String(head, ISO_8859_1).contains(wanted);
        if (found || isWhole(head)) {
            return found;
        }
        FileChannel kept = FileChannel.open(
                Files.createTempFile(Path.of(System.getProperty("java.io.tmpdir")), "varve-import-", ".json"),
                READ,
                WRITE,
                DELETE_ON_CLOSE);
        readAhead.add(kept);
        OutputStream out = Channels.newOutputStream(kept);
        String end = "";
        for (boolean ended = false; !found && !ended; ) {
            byte[] part = text.readNBytes(HEAD_BYTES);
            ended = part.length < HEAD_BYTES;
            out.write(part);
            String seen = end + new String(part, ISO_8859_1);
            found = seen.contains(wanted);
            end = seen.substring(Math.max(0, seen.length() - wanted.length()));
        }
        text = new BufferedInputStream(
                new SequenceInputStream(Channels.newInputStream(kept.position(0)), text), HEAD_BYTES);
        return found;
    }

    /** Whether {@link #head} is the whole text. */
    public static boolean isWhole(byte[] head) {
        return head.length < HEAD_BYTES;
    }

    /** Names the state of the source, as {@link Source#fingerprint}. */
    public String fingerprint(String format) {
        return format + state;
    }

    /** The size of the file, as it is compressed; -1 if unknown. */
    public long size() {
        return size;
    }

    /** So many bytes of the file were read since the last call. */
    public long advance() {
        long advance = in.count() - reported;
        reported = in.count();
        return advance;
    }

    @Override
    public void close() throws IOException {
        in.close();
        for (FileChannel kept : readAhead) {
            kept.close();
        }
    }
}
