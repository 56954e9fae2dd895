package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class DoublesTest {

    @Test
    void theTextsOfRedisAreWrittenAsTheyWereRead() {
        String texts = "0 -0 1 -17 0.1 1.5 -2.25 inf -inf 1700000000123 1700000000.123 4611686018427387904"
                + " 9223372036854776000 1e+20 1.5e+300 0.000001 1e-7 0.001234567 1.234567e-4 1234.5678901"
                + " 1.7000000001234567e+9 1.7976931348623157e+308 5e-324";
        for (String text : texts.split(" ", -1)) {
            assertThat(parse(text))
                    .as(text)
                    .isNotNull()
                    .extracting(Doubles::text)
                    .isEqualTo(text);
        }
    }

    @Test
    void everyNumberSurvivesItsText() {
        Random random = new Random(1);
        for (int i = 0; i < 10_000; i++) {
            double number = i % 2 == 0 ? Double.longBitsToDouble(random.nextLong()) : random.nextDouble(1e9);
            assertThat(Doubles.parse(Doubles.bytes(number))).isEqualTo(Double.isNaN(number) ? null : number);
        }
    }

    @Test
    void theFormsOfCAreAcceptedAndThoseOfJavaAreNot() {
        assertThat(List.of("+16", "016", "16.", ".16e2", "0x10", "0X1p4", "0x.8P+5", "160E-1"))
                .allSatisfy(text -> assertThat(parse(text)).isEqualTo(16));
        assertThat(parse("+InFiNiTy")).isEqualTo(Double.POSITIVE_INFINITY);
        assertThat(parse("0e99999999999999999999")).isZero();
        assertThat(List.of("", " 1", "1 ", "1\0", "nan", "1d", "1f", ".", "-", "1e", "0x", "infi", "1e309", "1e-400"))
                .allSatisfy(text -> assertThat(parse(text)).isNull());
    }

    @Test
    void theEndOfARangeMayBeEmptyOrTooLargeAndMayBeginWithSpaces() {
        assertThat(Doubles.parseLeniently("(".getBytes(ISO_8859_1), 1, false)).isZero();
        assertThat(Doubles.parseLeniently(" \t2\0x".getBytes(ISO_8859_1), 0, false))
                .isEqualTo(2);
        assertThat(Doubles.parseLeniently("1e309".getBytes(ISO_8859_1), 0, false))
                .isInfinite();
        assertThat(Doubles.parseLeniently("1e309".getBytes(ISO_8859_1), 0, true))
                .isNull();
        assertThat(Doubles.parseLeniently(" ".getBytes(ISO_8859_1), 0, false)).isNull();
    }

    private static @Nullable Double parse(String text) {
        return Doubles.parse(text.getBytes(ISO_8859_1));
    }
}
