package dev.varve.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.StoreOptions;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the bytes that commands read from the files for a part of a long plain string. */
class StringPartsTest {

    private static final Set<CallKind> READS = Set.of(CallKind.READ, CallKind.READ_RESIDENT);
    private static final String VALUE = "0123456789".repeat(100_000);

    private final LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults(), false);
    private final AtomicLong readBytes = new AtomicLong();

    @BeforeEach
    void fill() {
        redis.store.put("k".getBytes(US_ASCII), VALUE.getBytes(US_ASCII));
        redis.environment.files().watch(call -> readBytes.addAndGet(READS.contains(call.kind()) ? call.length() : 0));
    }

    @AfterEach
    void close() {
        redis.close();
    }

    @ParameterizedTest
    @CsvSource({
        "GETBIT k 4000002, :1",
        "GETBIT k 9000000, :0",
        "STRLEN k, :1000000",
        "GETRANGE k 16380 16389, $10 0123456789",
        "GETRANGE k -3 2000000, $3 789",
        "BITFIELD_RO k GET u8 #500001 GET u16 #499999 GET u16 7999992, *3 :49 :14393 :14592",
        "BITFIELD k GET u8 #500001, *1 :49",
        "SETBIT k 4000002 1, :1",
        "BITCOUNT k 65530 65539, :35",
        "BITPOS k 1 500000 500100, :4000002",
        "BITPOS k 1, :2"
    })
    void aCommandReadsOnlyItsPartAfterItsFirstCall(String command, String reply) {
        assertThat(redis.call(command)).isEqualTo(reply);
        for (boolean isResident : List.of(true, false)) {
            redis.environment.files().setResidentReads(isResident);
            readBytes.set(0);

            assertThat(redis.call(command)).isEqualTo(reply);
            assertThat(redis.call(List.of(redis.operation("INCR n"), redis.operation(command))))
                    .endsWith(reply);

            assertThat(readBytes).hasValueLessThan(VALUE.length() / 3);
        }
    }

    @Test
    void aReadOfSeveralKeysReadsOnlyItsPartsAfterItsFirstCall() {
        var parts = List.of(redis.operation("GETRANGE k 5 6"), redis.operation("GETBIT k 4000002"));
        redis.environment.files().setResidentReads(true);
        assertThat(redis.call(parts)).containsExactly("$2 56", ":1");
        readBytes.set(0);

        assertThat(redis.call(parts)).containsExactly("$2 56", ":1");

        assertThat(readBytes).hasValueLessThan(VALUE.length() / 10);
    }

    @Test
    void manyFieldsReadTheStringOnce() {
        assertThat(redis.call("GETBIT k 2")).isEqualTo(":1");
        readBytes.set(0);

        assertThat(redis.call("BITFIELD_RO k" + " GET u8 #500001 GET u8 #2".repeat(500)))
                .isEqualTo("*1000" + " :49 :50".repeat(500));

        assertThat(readBytes).hasValueLessThan(2L * VALUE.length());
    }

    @ParameterizedTest
    @CsvSource({"0, 1", "255, 0"})
    void aSearchFindsABitBehindALongRun(int runByte, int bit) {
        for (int index : List.of(1, 1024, 1025, 1026, 2050, 4999)) {
            byte[] value = new byte[5000];
            Arrays.fill(value, (byte) runByte);
            value[index] ^= 0x10;
            redis.store.put("run".getBytes(US_ASCII), value);

            assertThat(redis.call("BITPOS run " + bit)).isEqualTo(":" + (8 * index + 3));
            assertThat(redis.call("BITPOS run " + bit + " 0 " + (8 * index + 2) + " BIT"))
                    .isEqualTo(":-1");
        }
    }

    @Test
    void aScanOfAllPartsReadsTheStringOnce() {
        for (int i = 0; i < 2; i++) {
            readBytes.set(0);
            assertThat(redis.call("BITCOUNT k")).isEqualTo(":3500000");
            assertThat(readBytes).hasValueLessThan(2L * VALUE.length()); // An attempt in memory reads a half.
        }
    }

    @Test
    void aPartShowsEachChange() {
        assertThat(redis.call("GETRANGE k 5 6")).isEqualTo("$2 56");
        redis.store.put("k".getBytes(US_ASCII), VALUE.replace('5', 'x').getBytes(US_ASCII));
        assertThat(redis.call("GETRANGE k 5 6")).isEqualTo("$2 x6");

        assertThat(redis.call(List.of(
                        redis.operation("GETRANGE k 5 6"),
                        redis.operation("SET k " + VALUE.replace('5', 'y')),
                        redis.operation("GETRANGE k 5 6"),
                        redis.operation("SETRANGE k 6 z"),
                        redis.operation("GETRANGE k 5 6"))))
                .containsExactly("$2 x6", "+OK", "$2 y6", ":1000000", "$2 yz");
    }

    @Test
    void aFailedReadOfAPartFailsItsCommand() {
        assertThat(redis.call("GETBIT k 2")).isEqualTo(":1");
        redis.environment.files().setResidentReads(false);
        redis.environment.files().faults().failFrom(FaultPlan.kinds(READS), 1, FaultPlan::inputOutputError);

        assertThatThrownBy(() -> redis.call("GETBIT k 2")).hasMessageContaining("read");

        redis.environment.files().faults().heal();
        assertThat(redis.call("GETBIT k 2")).isEqualTo(":1");
    }
}
