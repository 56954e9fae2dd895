package dev.varve.service;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A revision as clients see it: {@code INCARNATION-REVISION}, such as {@code c3b1c-812}.
 *
 * @param incarnation of the store that counted the revision. Revisions of different incarnations do not compare
 * @param revision the number of a client write
 */
public record RevisionToken(long incarnation, long revision) {

    private static final Pattern FORM = Pattern.compile("(?:W/(?=\"))?(\"?)([0-9a-f]{1,16})-([0-9]{1,18})\\1");

    /** The token as text. */
    @Override
    public String toString() {
        return Long.toHexString(incarnation) + "-" + revision;
    }

    /** The token that a text or an {@code ETag} stands for; null if the text is neither. */
    public static @Nullable RevisionToken parse(String text) {
        Matcher form = FORM.matcher(text);
        return form.matches()
                ? new RevisionToken(Long.parseUnsignedLong(form.group(2), 16), Long.parseLong(form.group(3)))
                : null;
    }
}
