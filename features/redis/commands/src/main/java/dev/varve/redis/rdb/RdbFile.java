package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.RdbException.require;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads an RDB file, and no byte behind it.
 *
 * <pre>
 * file   = ("REDIS" digit{4} | "VALKEY" digit{3}) record* FF checksum:u64      a checksum of 0 is not checked
 * record = FE database | FA name value | F5 library | key | hints and data of modules
 * key    = [FC millis:u64 | FD seconds:u32] hints encoding:u8 name value
 * </pre>
 */
public final class RdbFile {

    /** The length of the bytes that {@link #begins} needs. */
    public static final int HEAD_BYTES = 9;

    /** The deadline of a key that does not expire. */
    public static final long NEVER = -1;

    private static final Pattern HEAD = Pattern.compile("REDIS([0-9]{4})|VALKEY([0-9]{3})");
    private static final int FIRST_VERSION_WITH_CHECKSUM = 5;

    /** Redis Enterprise writes this hint, which is one number, before a key. */
    private static final int RANK_IN_MEMORY = 0x6b;

    private static final int KEY_METADATA = 0xf3;
    private static final int SLOT_SIZES = 0xf4;
    private static final int LIBRARY = 0xf5;
    private static final int MODULE_DATA = 0xf7;
    private static final int IDLE_TIME = 0xf8;
    private static final int FREQUENCY = 0xf9;
    private static final int PROPERTY = 0xfa;
    private static final int DATABASE_SIZES = 0xfb;
    private static final int DEADLINE_MILLIS = 0xfc;
    private static final int DEADLINE_SECONDS = 0xfd;
    private static final int DATABASE = 0xfe;
    private static final int END = 0xff;

    /** The name of a module's type is nine of these characters, in the upper 54 bits of its id. */
    private static final String NAME_CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    /**
     * A key of the file.
     *
     * @param deadlineMillis by the wall clock, or {@link #NEVER}
     */
    public record Key(int database, byte[] name, long deadlineMillis) {}

    /** Receives the contents in their order. The checksum is known only after the last call. */
    public interface Visitor {

        default void string(Key key, byte[] value) {}

        /** A string that is too long for one array. It can be read only during the call. */
        default void longString(Key key, LongString value) {}

        /** Must read the value. */
        default void collection(Key key, ValueReader value) {
            value.read(_ -> {});
        }

        /** An array, or a key with the type of a module. Its value was skipped. */
        default void ofOtherType(Key key, String type) {}

        /** The hint at the size of a hash slot, which nodes of a cluster write since Redis 7.4 and Valkey 8. */
        default void slotOfCluster() {}

        /** The code of a library of functions. */
        default void library(byte[] code) {}

        /** A fact about the file, such as {@code redis-ver}. */
        default void property(String name, String value) {}
    }

    private final Summed bytes;
    private final int version;
    private final RdbInput in;
    private final long stringBytesMax;

    /**
     * Reads the first bytes.
     *
     * @param file should be buffered
     * @param stringBytesMax no longer array is allocated
     * @throws RdbException if this is no RDB file
     * @throws EOFException if it ends early
     */
    public RdbFile(InputStream file, long stringBytesMax) throws IOException {
        this.bytes = new Summed(file);
        this.stringBytesMax = stringBytesMax;
        Matcher head = HEAD.matcher(new String(bytes.readNBytes(HEAD_BYTES), ISO_8859_1));
        require(head.matches(), "it does not begin with REDIS or VALKEY and a version");
        this.version = Integer.parseInt(head.group(head.group(1) != null ? 1 : 2));
        this.in = new RdbInput(bytes, Long.MAX_VALUE, version, size -> {
            if (size > stringBytesMax) {
                throw new RdbException("a name or a member has " + size + " bytes, more than any server takes");
            }
        });
    }

    /** Returns whether these are the first bytes of an RDB file, of any version. */
    public static boolean begins(byte[] head) {
        return HEAD.matcher(new String(head, ISO_8859_1)).lookingAt();
    }

    public int version() {
        return version;
    }

    /** Returns whether the file may have records that {@link #read} does not know. */
    public boolean isNewer() {
        return !RdbVersions.isKnown(version);
    }

    /**
     * Reads the rest.
     *
     * @throws RdbException at the first flaw
     * @throws EOFException if the file ends early
     */
    public void read(Visitor visitor) throws IOException {
        try {
            records(visitor);
            long sum = bytes.sum;
            long stored = version < FIRST_VERSION_WITH_CHECKSUM ? 0 : in.littleEndian(Long.BYTES);
            require(stored == 0 || stored == sum, "its checksum is wrong");
        } catch (UncheckedIOException e) {
            throw Objects.requireNonNull(e.getCause());
        }
    }

    private void records(Visitor visitor) {
        int database = 0;
        long deadlineMillis = NEVER;
        for (int kind = in.unsignedByte(); kind != END; kind = in.unsignedByte()) {
            switch (kind) {
                case DATABASE -> {
                    long number = in.length();
                    require(number >= 0 && number <= Integer.MAX_VALUE, "the number of a database is too high");
                    database = (int) number;
                }
                case DEADLINE_MILLIS -> deadlineMillis = Math.max(0, in.littleEndian(Long.BYTES));
                case DEADLINE_SECONDS -> deadlineMillis = 1000 * Math.max(0, in.littleEndian(Integer.BYTES));
                case PROPERTY -> property(visitor);
                case LIBRARY -> visitor.library(in.string());
                case FREQUENCY -> in.unsignedByte();
                case IDLE_TIME, RANK_IN_MEMORY -> skipNumbers(1);
                case DATABASE_SIZES -> skipNumbers(2);
                case SLOT_SIZES -> {
                    skipNumbers(3);
                    visitor.slotOfCluster();
                }
                case MODULE_DATA -> skipModule();
                case KEY_METADATA -> skipMetadata();
                default -> {
                    key(kind, database, deadlineMillis, visitor);
                    deadlineMillis = NEVER;
                }
            }
        }
    }

    private void property(Visitor visitor) {
        String name = new String(in.string(), ISO_8859_1);
        visitor.property(name, new String(in.string(), ISO_8859_1));
        if (name.equals("slot-info")) {
            visitor.slotOfCluster();
        }
    }

    private void key(int encoding, int database, long deadlineMillis, Visitor visitor) {
        boolean isArray = encoding == Encoding.ARRAY && !in.isOfValkey();
        ValueReader value = isArray || encoding == Encoding.MODULE ? null : new ValueReader(in, encoding);
        Key key = new Key(database, in.string(), deadlineMillis);
        if (value == null) {
            visitor.ofOtherType(key, isArray ? skipArray() : skipModule());
        } else if (encoding != Encoding.STRING.number) {
            visitor.collection(key, value);
        } else {
            byte[] string = in.stringUpTo(stringBytesMax, pieces -> visitor.longString(key, pieces));
            if (string != null) {
                visitor.string(key, string);
            }
        }
    }

    private void skipNumbers(int count) {
        for (int i = 0; i < count; i++) {
            in.length();
        }
    }

    /**
     * Skips an array of Redis 8.8, and returns the name of that type.
     *
     * <pre>
     * array   = count (0 | 1 cursor) element{count}
     * element = index ((0 | 3) string | 1 i64 | 2 double)
     * </pre>
     */
    private String skipArray() {
        long count = in.count();
        long cursors = in.length();
        require(cursors == 0 || cursors == 1, "an array has an unknown form");
        skipNumbers((int) cursors);
        for (long i = 0; i < count; i++) {
            in.length();
            long form = in.length();
            require(form >= 0 && form <= 3, "an element of an array has an unknown form");
            if (form == 1 || form == 2) {
                in.bigEndian(Long.BYTES);
            } else {
                in.stringUpTo(0, _ -> {});
            }
        }
        return "array";
    }

    /** Skips what modules of Redis 8.6 have attached to the next key. Valkey uses the number for another record. */
    private void skipMetadata() {
        require(!in.isOfValkey(), "it was written while Valkey imported slots, so it has only some of their keys");
        in.repeat(() -> {
            in.bigEndian(Integer.BYTES);
            skipModuleValues();
        });
    }

    /** Skips the id of a module's type and its values. Returns the name of the type. */
    private String skipModule() {
        long id = in.length();
        skipModuleValues();
        StringBuilder name = new StringBuilder();
        for (int shift = Long.SIZE - 6; shift >= 10; shift -= 6) {
            name.append(NAME_CHARACTERS.charAt((int) (id >>> shift) & 0x3f));
        }
        return name.toString();
    }

    /** Each value begins with its form: 1 and 2 are integers, 3 is a float, 4 a double, 5 a string, and 0 the end. */
    private void skipModuleValues() {
        for (long form = in.length(); form != 0; form = in.length()) {
            require(form > 0 && form <= 5, "the data of a module have an unknown form");
            switch ((int) form) {
                case 3 -> in.bigEndian(Float.BYTES);
                case 4 -> in.bigEndian(Double.BYTES);
                case 5 -> in.stringUpTo(0, _ -> {});
                default -> in.length();
            }
        }
    }

    /** Computes the checksum. A file says where it ends, so the end of the stream is an error. */
    private static final class Summed extends InputStream {
        private final InputStream in;
        private long sum;

        Summed(InputStream in) {
            this.in = in;
        }

        @Override
        public int read() throws IOException {
            int next = in.read();
            if (next < 0) {
                throw new EOFException();
            }
            sum = Payload.extend(sum, next);
            return next;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            int count = length == 0 ? 0 : in.read(bytes, offset, length);
            if (count < 0) {
                throw new EOFException();
            }
            for (int i = 0; i < count; i++) {
                sum = Payload.extend(sum, bytes[offset + i]);
            }
            return count;
        }
    }
}
