package dev.varve.bench.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class KernelCountersTest {

    @Test
    void theEventsOfOneKindAreSummed() {
        List<String> lines = List.of(
                "171,,raw_syscalls:sys_enter,1000,100.00,,",
                "60,,syscalls:sys_enter_epoll_wait,1000,100.00,,",
                "4,,syscalls:sys_enter_epoll_pwait2,1000,100.00,,",
                "1,,syscalls:sys_enter_fsync,1000,100.00,,",
                "2,,syscalls:sys_enter_fdatasync,1000,100.00,,");
        assertThat(KernelCounters.parseEvents(lines))
                .isEqualTo(Map.of(Figure.ALL_CALLS, 171.0, Figure.POLLS, 64.0, Figure.FSYNCS, 3.0));
    }

    @Test
    void processesWithoutSystemCallsAreNotTheNodes() {
        assertThatThrownBy(
                        () -> KernelCounters.parseEvents(List.of("<not counted>,,raw_syscalls:sys_enter,0,100.00,,")))
                .hasMessageContaining("'exec'");
    }

    @Test
    void aThreadThatHasEndedDoesNotLowerTheWakeUps() {
        assertThat(KernelCounters.growth(Map.of(1L, 10L, 2L, 5000L), Map.of(1L, 14L, 3L, 2L)))
                .isEqualTo(6);
    }

    @Test
    void onlySentSegmentsWithDataAreMessages() {
        List<String> lines = List.of(
                "ESTAB 0 0 127.0.0.1:7001 127.0.0.1:40000",
                "\t cubic segs_out:90 segs_in:80 data_segs_out:7 data_segs_in:5 send 1Gbps",
                "ESTAB 0 0 127.0.0.1:40000 127.0.0.1:7001",
                "\t cubic segs_out:80 segs_in:90 data_segs_out:5 data_segs_in:7 send 1Gbps");
        assertThat(KernelCounters.parseSegments(lines)).isEqualTo(12);
    }
}
