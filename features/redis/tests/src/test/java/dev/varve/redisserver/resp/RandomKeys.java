package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.rdb.ValueWriter;
import java.util.List;

/** The writing commands on strings and whole keys. {@code t} is a time to live that does not end, or has ended. */
final class RandomKeys extends RandomFamily {

    private static final String DUMP = new String(new ValueWriter(_ -> {}).dump(new byte[] {'7'}), ISO_8859_1);

    RandomKeys(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "SET k v|SET k v c|SET k v c EX 9000|SET k v KEEPTTL|SET k v GET|SETNX k v|SETEX k 9000 v",
                "PSETEX k 9000000 v|GETSET k v|MSET k v k v k v|MSETNX k v k v|APPEND k v|SETRANGE k 2 v",
                "INCR k|DECR k|INCRBY k 0|DECRBY k 3|INCRBYFLOAT k 0.5|RPUSH k v|HSET k f v",
                "DEL k k|UNLINK k|GETDEL k|GETEX k EX 9000|GETEX k PERSIST|GETEX k EXAT 5|GETEX k",
                "EXPIRE k t|PEXPIRE k t c|EXPIREAT k 5|PEXPIREAT k 4000000000000|PERSIST k|FLUSHDB SYNC",
                "RENAME k k|RENAMENX k k|COPY k k|COPY k k REPLACE|COPY k k DB 1 REPLACE|MOVE k 2",
                "RESTORE k 0 d|RESTORE k 9000000 d REPLACE|RESTORE k 5 d REPLACE ABSTTL|RESTORE-ASKING k 0 d");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> pick("a", "b", "c", "n1", "n2", "s1", "s2");
            case "v" -> pick("", "1", "22", "text");
            case "c" -> pick("NX", "XX");
            case "t" -> pick("9000000", "9000000", "-1");
            case "d" -> DUMP;
            default -> word;
        };
    }

    /** The test of strings and keys compares the replies to wrong arguments. */
    @Override
    boolean spoils() {
        return false;
    }
}
