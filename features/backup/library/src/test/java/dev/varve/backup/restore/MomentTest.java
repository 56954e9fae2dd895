package dev.varve.backup.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MomentTest {

    private static final Instant NOW = Instant.parse("2026-12-23T11:30:00Z");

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

    private static Moment parse(String text, String local) {
        return Moment.parse(text, NOW, ZoneId.of(local));
    }

    @Test
    void agesTheOutputsOfDateAndNamesOfZonesAreRead() {
        for (String text : List.of(
                "90 minutes ago",
                "90m ago",
                "1h30min ago",
                "an hour and 30 Minutes ago",
                "5400 seconds ago",
                "@1798020000",
                "@1798020000.000",
                "Wed Dec 23 10:00:00 UTC 2026",
                "Wed Dec 23 11:00:00 CET 2026",
                "Wed Dec 23 02:00:00 AM PST 2026",
                "Wed Dec 23 12:00:00\u202fPM EET 2026",
                "Wed Dec 23 12:00:00 AM HST 2026",
                "Wed 23 Dec 2026 07:00:00 PM JST",
                "Wed 23 Dec 10:00:00 GMT 2026",
                "Wed Dec 23 07:00:00 -03 2026",
                "Wed, 23 Dec 2026 15:30:00 +0530",
                "Wed 2026-12-23 10:00:00 UTC",
                "December 23, 2026 5:00 am America/New_York",
                "2026-12-23 11:00 Europe/Berlin",
                "2026-12-23 15:30 UTC+5:30",
                "today 11:00 europe/berlin",
                "yesterday 23:00 Pacific/Auckland")) {
            assertThat(parse(text, "UTC")).as(text).isEqualTo(at("2026-12-23T10:00:00Z"));
        }
        assertThat(parse("Thu Jul  2 12:00:00 CEST 2026", "UTC")).isEqualTo(at("2026-07-02T10:00:00Z"));
        assertThat(parse("2026-07-02 12:00 Europe/Berlin", "UTC")).isEqualTo(at("2026-07-02T10:00:00Z"));
    }

    @Test
    void aTimeWithTwoMeaningsOrNoneIsRefused() {
        String central = "Wed Dec 23 10:00:00 CST 2026";
        assertThat(parse(central, "America/Chicago")).isEqualTo(at("2026-12-23T16:00:00Z"));
        assertThat(parse(central, "Asia/Shanghai")).isEqualTo(at("2026-12-23T02:00:00Z"));
        Map.ofEntries(
                        Map.entry(central, "names several time zones"),
                        Map.entry("2026-10-25 02:30 Europe/Berlin", "by +02:00 for the first time, or by +01:00"),
                        Map.entry("2026-03-29 02:30 Europe/Berlin", "does not exist"),
                        Map.entry("Thu Dec 23 10:00:00 UTC 2026", "wrong day of the week"),
                        Map.entry("yesterday 10:00", "has no time zone"),
                        Map.entry("2026-12-23 10:00 Europe/Nowhere", "is not a moment"),
                        Map.entry("2026-12-23 10:00 UTC CET", "is not a moment"),
                        Map.entry("2026-12-23 13:00 PM UTC", "is not a moment"),
                        Map.entry("Dec 23 10:00 UTC", "is not a moment"),
                        Map.entry("6 months ago", "is not a moment"),
                        Map.entry("1.5 hours ago", "is not a moment"),
                        Map.entry("@1798020000000", "is not a moment"))
                .forEach((text, message) ->
                        assertThatThrownBy(() -> parse(text, "UTC")).as(text).hasMessageContaining(message));
    }

    private static Moment at(String time) {
        return new Moment.AtTime(Instant.parse(time));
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
