package dev.varve.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The large steps of a lookup are too long to be inlined. If one of them is split, the JVM compiles it again inside
 * each of its callers, and the first seconds of reads are half as fast.
 */
class LongMethodsTest {

    /** The default of {@code -XX:FreqInlineSize}. */
    private static final int INLINED_BYTES_MAX = 325;

    @ParameterizedTest
    @CsvSource({"engine/VisibleState, read", "index/TableReader, get", "index/KeyCache, offer"})
    void aStepOfALookupIsCompiledApart(String type, String name) throws IOException {
        try (InputStream file = Store.class.getResourceAsStream(type + ".class")) {
            assertThat(ClassFile.of().parse(file.readAllBytes()).methods())
                    .filteredOn(method -> method.methodName().equalsString(name))
                    .singleElement()
                    .satisfies(method -> assertThat(method.findAttribute(Attributes.code())
                                    .orElseThrow()
                                    .codeLength())
                            .isGreaterThan(INLINED_BYTES_MAX));
        }
    }
}
