package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.KeyMapping;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The commands have the forms in which Redis 6.2, 7.4 and 8.8 and Valkey 9.1 replicate them. */
class RewriterTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final Scope ALL = new Scope(new KeyMapping("p:".getBytes(ISO_8859_1), true), 0);
    private static final Scope FIRST = new Scope(new KeyMapping(new byte[0], false), 0);

    private static List<Step> steps(Scope scope, int database, String command) {
        return new Rewriter(scope, InstantSource.fixed(Instant.ofEpochMilli(NOW)))
                .steps(Rewriter.of((Object[]) command.split(" ", -1)).toArray(byte[][]::new), database);
    }

    /** A far deadline appears as its distance from now, such as {@code +5000}. */
    private static String rewritten(Scope scope, int database, String command) {
        String text = steps(scope, database, command).stream()
                .map(step -> step.words().stream()
                        .map(word -> new String(word, ISO_8859_1))
                        .collect(joining(" ")))
                .collect(joining("; "));
        return Pattern.compile("5[0-9]{13}")
                .matcher(text)
                .replaceAll(far -> "+" + (Long.parseLong(far.group()) - FarDeadlines.START_MILLIS - NOW));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            incr a | incr p:a
            set a ex nx get ex 5 | set p:a ex PXAT +5000
            SET a 1 PXAT 1800000000007 | SET p:a 1 PXAT +7
            set a 2 ifeq px keepttl | set p:a 2 keepttl
            setex a 5 v | SET p:a v PXAT +5000
            psetex a 5 v | SET p:a v PXAT +5
            getex a px 9 | getex p:a PXAT +9
            msetex 2 m 1 n 2 nx PXAT 1800000000007 | SET p:m 1 PXAT +7; SET p:n 2 PXAT +7
            msetnx a 1 b 2 | MSET p:a 1 p:b 2
            expire a 5 | PEXPIREAT p:a +5000
            expireat a 1800000001 | PEXPIREAT p:a +1000
            PEXPIREAT a 1800000000007 gt | PEXPIREAT p:a +7
            PEXPIREAT a 9223372036854775807 | PEXPIREAT p:a 9223372036854775807
            HPEXPIREAT h 1800000000007 nx fields 2 a ex | HPEXPIREAT p:h +7 nx fields 2 a ex
            hsetex h fnx PXAT 1800000000007 fields 1 ex 1 | hsetex p:h PXAT +7 fields 1 ex 1
            HPEXPIREAT h 1800000000007 FIELDS 2 nx fields GT | HPEXPIREAT p:h +7 GT FIELDS 2 nx fields
            HSETEX h FIELDS 1 ex 1 FXX PXAT 1800000000007 | HSETEX p:h PXAT +7 FIELDS 1 ex 1
            hgetex h fields 1 a ex 5 | hgetex p:h PXAT +5000 fields 1 a
            delex a | DEL p:a
            delifeq a 1 | DEL p:a
            xtrim s maxlen = 150 limit 100 delref | xtrim p:s maxlen = 150 delref
            xadd s acked maxlen = 1 limit 10 1-0 a 1 | xadd p:s acked maxlen = 1 1-0 a 1
            restore a 5 bytes idletime 3 | RESTORE p:a +5 bytes REPLACE ABSTTL
            restore a 0 bytes absttl | RESTORE p:a 0 bytes REPLACE ABSTTL
            xadd s maxlen = 1 limit 10 idmp p i 1-0 limit 1 | xadd p:s maxlen = 1 1-0 limit 1
            xtrim s minid = 5-0 limit 200 | xtrim p:s minid = 5-0
            xgroup create s g 0 | xgroup create p:s g 0
            zunionstore d 2 a b weights 1 2 | zunionstore p:d 2 p:a p:b weights 1 2
            sort l by w_* get # get o_* store by | sort p:l by p:w_* get # get p:o_* store p:by
            move a 3 | RENAME p:a @redis-db/3/p:a
            copy a b db 3 | COPY p:a @redis-db/3/p:b REPLACE
            publish c m | ''
            """)
    void placesKeysAndPostponesDeadlines(String command, String expected) {
        assertThat(rewritten(ALL, 0, command)).isEqualTo(expected);
    }

    @Test
    void oneDatabaseTakesOnlyItsOwnCommands() {
        assertThat(rewritten(FIRST, 1, "anything a")).isEmpty();
        assertThat(rewritten(FIRST, 0, "move a 1")).isEqualTo("DEL a");
        assertThat(rewritten(FIRST, 0, "copy a b db 1")).isEmpty();
        assertThatThrownBy(() -> steps(FIRST, 1, "move a 0")).hasMessageContaining("--all-databases");
        assertThatThrownBy(() -> steps(FIRST, 0, "set @redis-db/move/x 1")).hasMessageContaining("Rename it");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            0 | json.set a $ 1 | does not have the command JSON.SET
            0 | eval return 0 | lua-replicate-commands
            0 | set a | unknown form
            0 | expire a soon | unknown form
            0 | hset a f | unknown form
            0 | hsetex h fields 2 a 1 | unknown form
            0 | hpexpireat h 5 nx | unknown form
            16 | set a 1 | its database 16
            """)
    void refusesWhatVarveCannotRepeat(int database, String command, String reason) {
        assertThatThrownBy(() -> steps(ALL, database, command))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining(reason);
    }

    @Test
    void splitsLongCommandsBetweenTheirMembers() {
        assertThat(steps(FIRST, 0, "zadd z gt" + " 1 m".repeat(2500)))
                .extracting(step -> step.words().size())
                .containsExactly(2003, 2003, 1003);
        assertThat(steps(FIRST, 0, "rpush l" + (" " + "x".repeat(400_000)).repeat(3)))
                .extracting(step -> step.words().size())
                .containsExactly(4, 3);
        assertThat(rewritten(FIRST, 0, "hsetex h fields 4500" + " f v".repeat(4500) + " keepttl")
                        .replace(" f v", ""))
                .isEqualTo("hsetex h keepttl fields 1000; ".repeat(4) + "hsetex h keepttl fields 500");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            xtrim s maxlen 5 acked | true
            xadd s nomkstream acked maxlen 5 1-0 a 1 | true
            xtrim s maxlen = 5 limit 9 acked | true
            xtrim s minid 5 acked | false
            rpush s acked maxlen | false
            """)
    void knowsTheTrimsThatRedisMayEndEarly(String command, boolean mayTrimMore) {
        assertThat(steps(FIRST, 0, command).getFirst().mayTrimMore()).isEqualTo(mayTrimMore);
    }

    @Test
    void theFieldsInADumpGetFarDeadlines() {
        // Redis 7.4's hash with an earliest deadline, one field without a deadline, and one 7 ms after that.
        byte[] dump = HexFormat.of().parseHex("1800505c18a301000002000161013108016201320c008c125398ebf40adb");
        assertThat(rewritten(FIRST, 0, "restore h 5 " + new String(dump, ISO_8859_1)))
                .isEqualTo("DEL h; HSET h a 1; HSETEX h PXAT +7 FIELDS 1 b 2; PEXPIREAT h +5");
    }

    @Test
    void noRealDeadlineLooksPostponed() {
        for (long millis : new long[] {FarDeadlines.START_MILLIS, FarDeadlines.END_MILLIS - 1}) {
            assertThat(FarDeadlines.postponed(millis)).isLessThan(FarDeadlines.START_MILLIS);
        }
        assertThat(FarDeadlines.postponed(-5)).isGreaterThan(FarDeadlines.START_MILLIS);
    }
}
