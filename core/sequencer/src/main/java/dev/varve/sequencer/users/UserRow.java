package dev.varve.sequencer.users;

import dev.varve.storage.format.UserRows;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * The row of a user in the system keyspace.
 *
 * <pre>
 * key    = 3:u8 name
 * value  = version:u8 disabled:u8 rights:u16 right* secrets:u8 secret*      version 1; numbers are big-endian
 * right  = kind:u8 length:u16 prefix
 * secret = id:8 form:u8 hash:32 createdMicros:u64 expiresMicros:u64         form 1: SHA-256
 * </pre>
 */
public final class UserRow {

    private static final byte VERSION = 1;
    private static final byte SHA_256 = 1;
    private static final int HASH_BYTES = 32;
    private static final int SECRET_BYTES = 3 * Long.BYTES + 1 + HASH_BYTES;

    private UserRow() {}

    /** Returns the key of a user's row. */
    public static byte[] key(String name) {
        byte[] characters = name.getBytes(StandardCharsets.US_ASCII);
        byte[] key = new byte[1 + characters.length];
        key[0] = UserRows.KIND;
        System.arraycopy(characters, 0, key, 1, characters.length);
        return key;
    }

    static String name(byte[] key) {
        return new String(key, 1, key.length - 1, StandardCharsets.US_ASCII);
    }

    /** Returns the value of a user's row. */
    public static byte[] encode(User user) {
        int rightBytes = user.rights().stream()
                .mapToInt(right -> 3 + right.prefix().length)
                .sum();
        ByteBuffer out = ByteBuffer.allocate(
                5 + rightBytes + SECRET_BYTES * user.secrets().size());
        out.put(VERSION).put((byte) (user.disabled() ? 1 : 0));
        out.putShort((short) user.rights().size());
        for (Right right : user.rights()) {
            out.put((byte) right.kind().number())
                    .putShort((short) right.prefix().length)
                    .put(right.prefix());
        }
        out.put((byte) user.secrets().size());
        for (Secret secret : user.secrets()) {
            out.putLong(secret.id())
                    .put(SHA_256)
                    .put(secret.hash())
                    .putLong(secret.createdMicros())
                    .putLong(secret.expiresMicros());
        }
        return out.array();
    }

    /**
     * Decodes a row.
     *
     * @throws IllegalArgumentException if this version cannot read it
     */
    public static User decode(byte[] key, byte[] value, long revision) {
        try {
            ByteBuffer in = ByteBuffer.wrap(value);
            byte version = in.get();
            if (version != VERSION) {
                throw new IllegalArgumentException("its row has version " + version);
            }
            boolean disabled = in.get() != 0;
            List<Right> rights = new ArrayList<>();
            for (int left = Short.toUnsignedInt(in.getShort()); left > 0; left--) {
                int number = in.get();
                Right.Kind kind = Right.Kind.of(number);
                byte[] prefix = bytes(in, Short.toUnsignedInt(in.getShort()));
                if (kind == null) {
                    throw new IllegalArgumentException("it has a right of the unknown kind " + number);
                }
                rights.add(new Right(kind, prefix));
            }
            List<Secret> secrets = new ArrayList<>();
            for (int left = in.get(); left > 0; left--) {
                long id = in.getLong();
                byte form = in.get();
                if (form != SHA_256) {
                    throw new IllegalArgumentException("it has a secret of the unknown form " + form);
                }
                secrets.add(new Secret(id, bytes(in, HASH_BYTES), in.getLong(), in.getLong()));
            }
            return new User(name(key), disabled, rights, secrets, revision);
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("its row is too short", e);
        }
    }

    private static byte[] bytes(ByteBuffer in, int length) {
        if (length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
