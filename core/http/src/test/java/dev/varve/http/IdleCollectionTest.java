package dev.varve.http;

import static dev.varve.http.IdleCollection.OFF;
import static dev.varve.http.IdleCollection.ON;
import static dev.varve.http.IdleCollection.OPTION;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.VMOption;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import javax.management.ObjectName;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The load is that of a real store, whose clock is simulated. */
class IdleCollectionTest {

    private static final byte[] KEY = {1};

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Store store = Store.open(Path.of("/data"), StoreOptions.defaults(), machine.environment());
    private final Jvm jvm = new Jvm();
    private final IdleCollection collection =
            new IdleCollection(jvm, machine.clock(), store.state().resources()::load);

    /** Has only the one option. */
    private static final class Jvm implements HotSpotDiagnosticMXBean {
        VMOption option = new VMOption(OPTION, OFF, true, VMOption.Origin.DEFAULT);

        @Override
        public VMOption getVMOption(String name) {
            return option;
        }

        @Override
        public void setVMOption(String name, String value) {
            option = new VMOption(name, value, true, VMOption.Origin.MANAGEMENT);
        }

        @Override
        public List<VMOption> getDiagnosticOptions() {
            return List.of(option);
        }

        @Override
        public void dumpHeap(String file, boolean live) {
            throw new UnsupportedOperationException();
        }

        @Override
        public ObjectName getObjectName() {
            throw new UnsupportedOperationException();
        }
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** Returns in how many of the seconds the option was not 0. */
    private int secondsOn(int seconds, int writesEach, int readsEach) {
        int on = 0;
        for (int second = 0; second < seconds; second++) {
            for (int i = 0; i < writesEach; i++) {
                store.put(KEY, KEY, Durability.ACCEPTED);
            }
            for (int i = 0; i < readsEach; i++) {
                var _ = store.get(KEY);
            }
            machine.clock().advance(Duration.ofSeconds(1));
            var _ = collection.look();
            on += jvm.option.getValue().equals(OFF) ? 0 : 1;
        }
        return on;
    }

    @ParameterizedTest
    @CsvSource({"300, 0", "0, 300"})
    void aLightLoadTurnsItOffUntilTenSecondsAfterItsEnd(int writes, int reads) {
        assertThat(secondsOn(20, 0, 0)).isEqualTo(11);
        assertThat(secondsOn(90, writes, reads)).isZero();
        assertThat(secondsOn(9, 0, 0)).isZero();
        assertThat(secondsOn(1, 0, 0)).isOne();
        assertThat(jvm.option.getValue()).isEqualTo(ON);
    }

    @Test
    void aFewProbesDoNotTurnItOff() {
        assertThat(secondsOn(69, 2, 10)).isEqualTo(60);
    }

    @ParameterizedTest
    @CsvSource({"0, VM_CREATION", "10000, VM_CREATION", "5000, ENVIRON_VAR", "0, CONFIG_FILE"})
    void aValueFromTheStartStays(String value, VMOption.Origin origin) {
        VMOption given = new VMOption(OPTION, value, true, origin);
        jvm.option = given;
        secondsOn(20, 0, 0);
        secondsOn(2, 300, 0);
        assertThat(jvm.option).isSameAs(given);
    }

    @ParameterizedTest
    @CsvSource({"10000, ATTACH_ON_DEMAND", "5000, MANAGEMENT"})
    void aValueThatIsSetLaterStays(String value, VMOption.Origin origin) {
        secondsOn(20, 0, 0);
        VMOption given = new VMOption(OPTION, value, true, origin);
        jvm.option = given;
        secondsOn(2, 300, 0);
        secondsOn(20, 0, 0);
        assertThat(jvm.option).isSameAs(given);
    }

    @Test
    void thisJvmTakesTheOptionAndReportsItsOrigin() {
        assertThat(IdleCollection.ofThisJvm(() -> 0)).isNotNull();
        HotSpotDiagnosticMXBean real = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
        long[] load = {0};
        IdleCollection ofReal = new IdleCollection(real, machine.clock(), () -> load[0]);

        machine.clock().advance(Duration.ofSeconds(10));
        assertThat(ofReal.look()).isTrue();
        String idle = real.getVMOption(OPTION).getValue();
        load[0] += 1_000;
        assertThat(ofReal.look()).isTrue();

        assertThat(List.of(idle, real.getVMOption(OPTION).getValue())).containsExactly(ON, OFF);
    }
}
