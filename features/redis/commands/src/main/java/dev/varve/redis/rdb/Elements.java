package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.RdbException.require;

import dev.varve.sequencer.operations.Numbers;
import java.nio.ByteBuffer;

/**
 * Reads the elements that Redis has packed into one string. A number becomes its digits. The counts in the headers are
 * not used, since they overflow. {@link ListpackWriter} describes listpacks.
 */
final class Elements {

    /** How elements are packed. */
    enum Form {
        /** The hashes of Redis 2.4 and older. */
        ZIPMAP(1),
        /** Small collections before Redis 7.0. */
        ZIPLIST(10),
        /** Small collections since Redis 7.0, and the nodes of streams. */
        LISTPACK(6),
        /** Small sets of numbers. */
        INTSET(8);

        private final int headerBytes;

        Form(int headerBytes) {
            this.headerBytes = headerBytes;
        }
    }

    static final int END = 0xff;

    /** In a ziplist or zipmap, this says that a length of 4 bytes follows. */
    private static final int LONG_LENGTH = 0xfe;

    private final Form form;
    private final ByteBuffer in;

    /** For an intset, the size of each number. */
    private int width;

    /** For a zipmap, whether the next element is a value. */
    private boolean isAtValue;

    Elements(Form form, byte[] packed) {
        this.form = form;
        this.in = Payload.numbers(packed);
        check(packed.length > form.headerBytes);
        if (form == Form.INTSET) {
            width = in.getInt(0);
            check(width == Short.BYTES || width == Integer.BYTES || width == Long.BYTES);
            check((long) width * in.getInt(Integer.BYTES) == packed.length - form.headerBytes);
        } else {
            check((form == Form.ZIPMAP || in.getInt(0) == packed.length) && packed[packed.length - 1] == (byte) END);
            in.limit(packed.length - 1);
        }
        in.position(form.headerBytes);
    }

    boolean hasNext() {
        return in.hasRemaining();
    }

    byte[] next() {
        return switch (form) {
            case ZIPMAP -> ofZipmap();
            case ZIPLIST -> ofZiplist();
            case LISTPACK -> {
                int start = in.position();
                byte[] element = ofListpack();
                checkBackLength(in.position() - start);
                yield element;
            }
            case INTSET -> digits(width);
        };
    }

    long nextNumber() {
        Long number = Numbers.parse(next());
        if (number == null) {
            throw new RdbException("a packed element is not a number");
        }
        return number;
    }

    private byte[] ofZipmap() {
        int first = unsignedByte();
        long length = first == LONG_LENGTH ? signed(Integer.BYTES) : first;
        int unusedBytes = isAtValue ? unsignedByte() : 0;
        isAtValue = !isAtValue;
        byte[] element = string(length);
        skip(unusedBytes);
        return element;
    }

    private byte[] ofZiplist() {
        skip(unsignedByte() == LONG_LENGTH ? Integer.BYTES : 0); // The length of the previous element.
        int first = unsignedByte();
        if (first < 0x80) {
            return string(first < 0x40 ? first : (first & 0x3f) << Byte.SIZE | unsignedByte());
        }
        return switch (first) {
            case 0x80 -> string(Integer.reverseBytes((int) signed(Integer.BYTES)));
            case 0xc0 -> digits(2);
            case 0xd0 -> digits(4);
            case 0xe0 -> digits(8);
            case 0xf0 -> digits(3);
            case 0xfe -> digits(1);
            default -> {
                check(first > 0xf0 && first != END);
                yield Numbers.text(first - 0xf1L);
            }
        };
    }

    private byte[] ofListpack() {
        int first = unsignedByte();
        if (first < 0x80) {
            return Numbers.text(first);
        } else if (first < 0xc0) {
            return string(first & 0x3f);
        } else if (first < 0xe0) {
            return Numbers.text((first << Byte.SIZE | unsignedByte()) << 19 >> 19);
        } else if (first < 0xf0) {
            return string((first & 0x0f) << Byte.SIZE | unsignedByte());
        }
        check(first <= 0xf4);
        return first == 0xf0 ? string(signed(Integer.BYTES)) : digits(first == 0xf4 ? Long.BYTES : first - 0xef);
    }

    /** Its value tells where it ends, since Redis 7.4 and 8.8 give it different lengths for some sizes. */
    private void checkBackLength(int size) {
        long length = 0;
        while (length < size) {
            length = length << 7 | (unsignedByte() & 0x7f);
        }
        check(length == size);
    }

    private int unsignedByte() {
        check(in.hasRemaining());
        return in.get() & 0xff;
    }

    private long signed(int bytes) {
        long number = 0;
        for (int i = 0; i < bytes; i++) {
            number = number >>> Byte.SIZE | (long) unsignedByte() << (Long.SIZE - Byte.SIZE);
        }
        return number >> (Long.SIZE - Byte.SIZE * bytes);
    }

    private byte[] digits(int bytes) {
        return Numbers.text(signed(bytes));
    }

    private byte[] string(long length) {
        check(length >= 0 && length <= in.remaining());
        byte[] string = new byte[(int) length];
        in.get(string);
        return string;
    }

    private void skip(int bytes) {
        check(bytes <= in.remaining());
        in.position(in.position() + bytes);
    }

    private static void check(boolean holds) {
        require(holds, "packed elements are damaged");
    }
}
