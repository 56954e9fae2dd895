package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** A client that shows replies as they are. */
public final class RedisSocket implements AutoCloseable {

    private final Socket socket;
    private final InputStream in;

    public RedisSocket(int port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(60_000);
        in = new BufferedInputStream(socket.getInputStream());
    }

    /** Returns how many bytes have arrived, and are not read yet. */
    public int available() throws IOException {
        return in.available();
    }

    /** Sends a command and returns the bytes of its reply, each line end as a space. */
    public String call(String... arguments) throws IOException {
        send(List.of(arguments));
        return reply();
    }

    void send(List<String> arguments) throws IOException {
        sendAll(List.of(arguments));
    }

    /** Sends several commands at once. */
    public void sendAll(List<List<String>> commands) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (List<String> arguments : commands) {
            out.writeBytes(("*" + arguments.size() + "\r\n").getBytes(ISO_8859_1));
            for (String argument : arguments) {
                out.writeBytes(("$" + argument.length() + "\r\n" + argument + "\r\n").getBytes(ISO_8859_1));
            }
        }
        write(out.toByteArray());
    }

    /** Sends a pipeline and returns its replies. A reply that does not arrive has the text of the exception. */
    List<Reply> callAll(List<List<String>> pipeline) throws InterruptedException {
        // A server may wait with further commands until its replies are read.
        Thread sender = Thread.startVirtualThread(() -> {
            try {
                sendAll(pipeline);
            } catch (IOException e) {
                // The replies are missing then.
            }
        });
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < pipeline.size(); i++) {
            try {
                replies.add(read());
            } catch (IOException e) {
                // Waiting for each further reply would take minutes.
                replies.addAll(Collections.nCopies(pipeline.size() - i, new Reply(e.toString(), List.of())));
                break;
            }
        }
        sender.join();
        return replies;
    }

    public void write(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    void endOutput() throws IOException {
        socket.shutdownOutput();
    }

    public String reply() throws IOException {
        return read().flat();
    }

    private static void flatten(Reply reply, StringBuilder text) {
        text.append(reply.text()).append(' ');
        reply.elements().forEach(element -> flatten(element, text));
    }

    /**
     * A reply.
     *
     * @param text its first line, and behind a space its bytes
     * @param elements those of an array, a set or a map
     */
    record Reply(String text, List<Reply> elements) {

        /** Returns the texts of the reply and of its elements, with spaces between them. */
        String flat() {
            StringBuilder flat = new StringBuilder();
            flatten(this, flat);
            return flat.toString().strip();
        }
    }

    Reply read() throws IOException {
        String line = line();
        char type = line.charAt(0);
        String text = line;
        List<Reply> elements = new ArrayList<>();
        if (type == '$' || type == '=') {
            int length = Integer.parseInt(line.substring(1));
            if (length >= 0) {
                text += " " + new String(in.readNBytes(length), ISO_8859_1);
                in.readNBytes(2);
            }
        } else if (type == '*' || type == '%' || type == '~' || type == '>') {
            int count = Integer.parseInt(line.substring(1)) * (type == '%' ? 2 : 1);
            for (int i = 0; i < count; i++) {
                elements.add(read());
            }
        }
        return new Reply(text, elements);
    }

    private String line() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next != '\r'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the server has closed the connection");
            }
            line.write(next);
        }
        in.read();
        return line.toString(ISO_8859_1);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
