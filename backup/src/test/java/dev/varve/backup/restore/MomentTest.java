package dev.varve.backup.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class MomentTest {

    @Test
    void timesAreReadAsPeopleAndProgramsWriteThem() {
        for (String text : List.of(
                "2026-12-23T10:00:00Z",
                "2026-12-23t10:00:00z",
                " 2026-12-23T10:00Z\r\n",
                "2026-12-23T10:00:00.000Z",
                "2026-12-23T11:00:00+01:00",
                "2026-12-23T11:00:00+0100",
                "2026-12-23T11:00:00+01",
                "2026-12-23 05:00:00 -0500",
                "2026-12-23T10:00:00,000000000+00:00",
                "2026-12-23 10:00:00 UTC")) {
            assertThat(Moment.parse(text)).as(text).isEqualTo(new Moment.AtTime(Instant.parse("2026-12-23T10:00:00Z")));
        }
    }

    @Test
    void revisionsAreReadAsHeadersAndWatchesShowThem() {
        Moment expected = new Moment.AtRevision(0x677b0bfd6bec8399L, 812);
        assertThat(Moment.parse("677b0bfd6bec8399-812")).isEqualTo(expected);
        assertThat(Moment.parse("\"677b0bfd6bec8399-812\"")).isEqualTo(expected);
        assertThat(Moment.parse("before:677b0bfd6bec8399-813")).isEqualTo(expected);
    }

    @Test
    void headersAndWatchesLeaveOutTheLeadingZerosOfAnIncarnation() {
        Moment expected = new Moment.AtRevision(0x00bf7d7f6e76e83aL, 14);
        assertThat(Moment.parse("bf7d7f6e76e83a-14")).isEqualTo(expected);
        assertThat(Moment.parse("00bf7d7f6e76e83a-14")).isEqualTo(expected);
        assertThat(Moment.parse("before:\"bf7d7f6e76e83a-15\"")).isEqualTo(expected);
    }

    @Test
    void anythingElseIsRefusedWithWhatIsExpected() {
        assertThatThrownBy(() -> Moment.parse("2026-12-23 10:00:00")).hasMessageContaining("has no time zone");
        assertThatThrownBy(() -> Moment.parse("before:677b0bfd6bec8399-0")).hasMessageContaining("no state before");
        for (String text : List.of(
                "",
                "812",
                "2026-12",
                "20261223-1000",
                "2026-12-23",
                "2026-02-30T10:00:00Z",
                "yesterday",
                "677b0bfd6bec8399-" + "9".repeat(30))) {
            assertThatThrownBy(() -> Moment.parse(text)).as(text).hasMessageContaining("is not a moment");
        }
    }
}
