package dev.varve.bench.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.instruction.InvokeInstruction;
import org.junit.jupiter.api.Test;

class PatchTest {

    private static final class Loader extends ClassLoader {

        Class<?> define(byte[] classFile) {
            return defineClass(null, classFile, 0, classFile.length);
        }
    }

    @Test
    void eachFaultFitsTheCodeOfThisBuild() throws Exception {
        assertAddsCall(Patch.EXTRA_FSYNC, "fsync");
        assertAddsCall(Patch.EXTRA_COPY, "clone");
    }

    @Test
    void eachPatchGivesAClassThatTheJvmAccepts() throws Exception {
        for (Patch patch : Patch.values()) {
            assertThat(new Loader().define(patch.apply(original(patch))).getName())
                    .isEqualTo(patch.className);
        }
    }

    @Test
    void aPatchThatFindsNoPlaceSaysSo() throws IOException {
        byte[] other = Agent.classFile(Figure.class);
        assertThatThrownBy(() -> Patch.EXTRA_COPY.apply(other)).hasMessageContaining("has no method put");
    }

    private static void assertAddsCall(Patch fault, String method) throws Exception {
        byte[] original = original(fault);
        assertThat(calls(fault.apply(original), method)).isEqualTo(calls(original, method) + 1);
    }

    private static byte[] original(Patch patch) throws Exception {
        return Agent.classFile(Class.forName(patch.className, false, PatchTest.class.getClassLoader()));
    }

    private static long calls(byte[] classFile, String name) {
        return ClassFile.of().parse(classFile).methods().stream()
                .flatMap(method -> method.code().stream())
                .flatMap(code -> code.elementStream())
                .filter(element ->
                        element instanceof InvokeInstruction call && call.name().equalsString(name))
                .count();
    }
}
