package dev.varve.backup.restore;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Month;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TimeZone;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads a time as people and programs write it: ISO 8601, the English outputs of {@code date}, {@code 10 minutes ago},
 * or {@code @} with the seconds since 1970. A text with more than one meaning is refused.
 */
final class TypedTime {

    private static final Pattern EPOCH = Pattern.compile("@(\\d{1,11}(?:\\.\\d{1,9})?)");
    private static final Pattern AMOUNT = Pattern.compile("\\G(\\d{1,6} ?|an? )([a-z]+)(?:,? and |,? )?");
    private static final Pattern CLOCK =
            Pattern.compile("(?:^| |(?<=\\d)t)(\\d\\d?):(\\d\\d)(?::(\\d\\d)(?:[.,](\\d{1,9}))?)?(?: ?([ap])m\\b)?");
    private static final Pattern ISO_DATE = Pattern.compile("\\d{4}-\\d\\d-\\d\\d");
    private static final Pattern OFFSET = Pattern.compile("(?:utc|gmt)?([+-]\\d\\d?(?::?\\d\\d)?)");

    /** Abbreviations that name several zones. Only the zone of this machine gives them a meaning. */
    private static final Set<String> AMBIGUOUS = Set.of("cst", "ist");

    private final String text;
    private final Instant now;
    private final ZoneId local;

    private @Nullable LocalDate date;
    private @Nullable Integer daysBack;
    private @Nullable Integer year;
    private @Nullable Month month;
    private @Nullable Integer day;
    private @Nullable DayOfWeek weekday;
    private @Nullable String zone;

    private TypedTime(String text, Instant now, ZoneId local) {
        this.text = text;
        this.now = now;
        this.local = local;
    }

    /**
     * Returns the time, or null if the text is no time.
     *
     * @param local the zone of this machine; it only decides what an abbreviation means
     * @throws IllegalArgumentException if the text is a time, but lacks its zone or has two meanings
     */
    static @Nullable Instant parse(String text, Instant now, ZoneId local) {
        String plain = text.toLowerCase(Locale.ROOT).replaceAll("[\\s\\h]+", " ");
        Matcher epoch = EPOCH.matcher(plain);
        if (epoch.matches()) {
            BigDecimal seconds = new BigDecimal(epoch.group(1));
            return Instant.ofEpochSecond(
                    seconds.longValue(),
                    seconds.remainder(BigDecimal.ONE).movePointRight(9).longValue());
        }
        if (plain.equals("now")) {
            return now;
        }
        if (plain.endsWith(" ago")) {
            Duration age = duration(plain.substring(0, plain.length() - "ago".length()));
            return age == null ? null : now.minus(age);
        }
        try {
            return new TypedTime(text, now, local).absolute(plain);
        } catch (DateTimeException e) {
            return null;
        }
    }

    private static @Nullable Duration duration(String amounts) {
        Duration sum = Duration.ZERO;
        int end = 0;
        for (Matcher amount = AMOUNT.matcher(amounts); amount.find(); end = amount.end()) {
            Duration unit = unit(amount.group(2));
            if (unit == null) {
                return null;
            }
            String number = amount.group(1).strip();
            sum = sum.plus(unit.multipliedBy(number.startsWith("a") ? 1 : Long.parseLong(number)));
        }
        return end == amounts.length() ? sum : null;
    }

    private static @Nullable Duration unit(String word) {
        return switch (word) {
            case "ms" -> Duration.ofMillis(1);
            case "s", "sec", "secs", "second", "seconds" -> Duration.ofSeconds(1);
            case "m", "min", "mins", "minute", "minutes" -> Duration.ofMinutes(1);
            case "h", "hr", "hrs", "hour", "hours" -> Duration.ofHours(1);
            case "d", "day", "days" -> Duration.ofDays(1);
            case "w", "week", "weeks" -> Duration.ofDays(7);
            default -> null;
        };
    }

    /** Takes out the time of day. The other words differ in form, so their order does not matter. */
    private @Nullable Instant absolute(String plain) {
        Matcher clock = CLOCK.matcher(plain);
        if (!clock.find()) {
            return null;
        }
        LocalTime time = time(clock);
        String rest = plain.substring(0, clock.start()) + " " + plain.substring(clock.end());
        if (!Pattern.compile("[ ,]+").splitAsStream(rest).allMatch(word -> word.isEmpty() || take(word))) {
            return null;
        }
        ZoneId named = zone == null ? ZoneOffset.UTC : zone(zone);
        LocalDate found = date(named);
        if (found == null) {
            return null;
        }
        if (zone == null) {
            throw refusal("has no time zone. Add Z for UTC, an offset such as +01:00, or a name such as Europe/Berlin");
        }
        if (weekday != null && weekday != found.getDayOfWeek()) {
            throw refusal("has the wrong day of the week for " + found);
        }
        return instant(found.atTime(time), named);
    }

    private static LocalTime time(Matcher clock) {
        int hour = Integer.parseInt(clock.group(1));
        String half = clock.group(5);
        if (half != null) {
            if (hour < 1 || hour > 12) {
                throw new DateTimeException("no hour of a half day");
            }
            hour = hour % 12 + (half.equals("p") ? 12 : 0);
        }
        return LocalTime.of(
                hour,
                Integer.parseInt(clock.group(2)),
                clock.group(3) == null ? 0 : Integer.parseInt(clock.group(3)),
                clock.group(4) == null ? 0 : Integer.parseInt((clock.group(4) + "00000000").substring(0, 9)));
    }

    /** Returns false if an earlier word has given the same part. */
    private boolean take(String word) {
        Month asMonth = named(Month.values(), word);
        DayOfWeek asWeekday = named(DayOfWeek.values(), word);
        Object earlier;
        if (ISO_DATE.matcher(word).matches()) {
            earlier = date;
            date = LocalDate.parse(word);
        } else if (word.equals("today") || word.equals("yesterday")) {
            earlier = daysBack;
            daysBack = word.equals("today") ? 0 : 1;
        } else if (word.matches("\\d{4}")) {
            earlier = year;
            year = Integer.valueOf(word);
        } else if (word.matches("\\d\\d?")) {
            earlier = day;
            day = Integer.valueOf(word);
        } else if (asMonth != null) {
            earlier = month;
            month = asMonth;
        } else if (asWeekday != null) {
            earlier = weekday;
            weekday = asWeekday;
        } else {
            earlier = zone;
            zone = word;
        }
        return earlier == null;
    }

    /** Finds a constant by its English name, or by at least three letters of it. */
    private static <T extends Enum<T>> @Nullable T named(T[] constants, String word) {
        return Arrays.stream(constants)
                .filter(each -> word.length() >= 3 && each.name().regionMatches(true, 0, word, 0, word.length()))
                .findFirst()
                .orElse(null);
    }

    /** Returns null unless the words have given exactly one date. */
    private @Nullable LocalDate date(ZoneId in) {
        if (year != null && month != null && day != null) {
            return date == null && daysBack == null ? LocalDate.of(year, month, day) : null;
        }
        if (year != null || month != null || day != null || (date != null && daysBack != null)) {
            return null;
        }
        return daysBack == null ? date : LocalDate.ofInstant(now, in).minusDays(daysBack);
    }

    private ZoneId zone(String word) {
        Matcher offset = OFFSET.matcher(word);
        if (offset.matches()) {
            return ZoneOffset.of(offset.group(1).replaceFirst("^([+-])(\\d:)", "$10$2"));
        }
        TimeZone own = TimeZone.getTimeZone(local);
        for (boolean summer : new boolean[] {false, true}) {
            if ((!summer || own.observesDaylightTime())
                    && own.getDisplayName(summer, TimeZone.SHORT, Locale.US).equalsIgnoreCase(word)) {
                return ZoneOffset.ofTotalSeconds((own.getRawOffset() + (summer ? own.getDSTSavings() : 0)) / 1_000);
            }
        }
        if (AMBIGUOUS.contains(word)) {
            throw refusal("names several time zones. Use an offset such as -06:00, or a name such as Asia/Kolkata");
        }
        String abbreviated = offsetOf(word);
        return ZoneId.of(
                abbreviated != null
                        ? abbreviated
                        : ZoneId.getAvailableZoneIds().stream()
                                .filter(word::equalsIgnoreCase)
                                .findFirst()
                                .orElseThrow(() -> new DateTimeException("no zone")));
    }

    /** An abbreviation stands for one offset. The JDK would take CET for a region, and shift it in summer. */
    private static @Nullable String offsetOf(String abbreviation) {
        return switch (abbreviation) {
            case "z", "ut", "utc", "gmt", "wet" -> "Z";
            case "cet", "west", "bst", "wat" -> "+01:00";
            case "cest", "eet", "sast", "cat" -> "+02:00";
            case "eest", "msk", "eat", "idt" -> "+03:00";
            case "pkt" -> "+05:00";
            case "wib" -> "+07:00";
            case "hkt", "awst" -> "+08:00";
            case "jst", "kst" -> "+09:00";
            case "acst" -> "+09:30";
            case "aest" -> "+10:00";
            case "acdt" -> "+10:30";
            case "aedt" -> "+11:00";
            case "nzst" -> "+12:00";
            case "nzdt" -> "+13:00";
            case "adt" -> "-03:00";
            case "ast", "edt" -> "-04:00";
            case "est", "cdt" -> "-05:00";
            case "mdt" -> "-06:00";
            case "mst", "pdt" -> "-07:00";
            case "pst", "akdt" -> "-08:00";
            case "akst" -> "-09:00";
            case "hst" -> "-10:00";
            default -> null;
        };
    }

    private Instant instant(LocalDateTime time, ZoneId in) {
        List<ZoneOffset> offsets = in.getRules().getValidOffsets(time);
        if (offsets.isEmpty()) {
            throw refusal("does not exist, since the clocks were set forward then");
        }
        if (offsets.size() > 1) {
            throw refusal("happened twice, since the clocks were set back. Replace the zone by " + offsets.getFirst()
                    + " for the first time, or by " + offsets.getLast() + " for the second");
        }
        return time.toInstant(offsets.getFirst());
    }

    private IllegalArgumentException refusal(String reason) {
        return new IllegalArgumentException("'" + text + "' " + reason);
    }
}
