package dev.varve.cli;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Sizes in bytes as people write them: {@code 4096}, {@code 64KiB}, {@code 8m}, {@code 1G}; units are powers of 1024.
 */
public final class Sizes implements ITypeConverter<Long> {

    private static final Pattern FORM = Pattern.compile("([0-9]{1,12})([kmgt]?)(i?b)?", Pattern.CASE_INSENSITIVE);
    private static final String UNITS = "kmgt";

    @Override
    public Long convert(String text) {
        Matcher matcher = FORM.matcher(text);
        if (matcher.matches()) {
            int power = UNITS.indexOf(matcher.group(2).toLowerCase(Locale.ROOT)) + 1;
            int shift = matcher.group(2).isEmpty() ? 0 : 10 * power;
            long number = Long.parseLong(matcher.group(1));
            if (number <= Long.MAX_VALUE >> shift) {
                return number << shift;
            }
        }
        throw new TypeConversionException(
                "'" + text + "' is not a size. Use a number of bytes, or one with KiB, MiB or GiB, such as 8MiB");
    }
}
