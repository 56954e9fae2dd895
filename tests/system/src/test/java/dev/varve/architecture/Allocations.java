package dev.varve.architecture;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeElement;
import java.lang.classfile.Instruction;
import java.lang.classfile.MethodModel;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.ConstantInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.LabelTarget;
import java.lang.classfile.instruction.LineNumber;
import java.lang.classfile.instruction.NewPrimitiveArrayInstruction;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the places at which a class allocates bytes of a variable size: arrays, buffers, and copies of them. ArchUnit
 * sees no creation of an array, so this class reads the bytecode. It does not look at strings and collections.
 */
final class Allocations {

    /** The list of exceptions, among the resources of this package. */
    static final String LIST = "allocations.txt";

    /** A constant size below this is no allocation of a variable size. */
    private static final int SMALL_BYTES = 256 << 10;

    /** Calls whose only argument is the size, as owner, name and descriptor. */
    private static final Pattern SIZED = Pattern.compile("java/nio/ByteBuffer\\.allocate(Direct)?\\(I\\).*"
            + "|io/netty/buffer/\\w+\\.(buffer|heapBuffer|directBuffer|ioBuffer)\\(I\\).*");

    private static final Pattern COPYING = Pattern.compile("java/util/Arrays\\.copyOf(Range)?\\(\\[B.*"
            + "|\\[B\\.clone\\(.*"
            + "|java/io/ByteArrayOutputStream\\.<init>.*"
            + "|(java|com)/.*\\.(toByteArray|readAllBytes|readNBytes)\\(I?\\).*"
            + "|java/lang/foreign/(Arena|SegmentAllocator)\\.allocate\\(J.*"
            + "|java/lang/foreign/MemorySegment\\.toArray\\(.*"
            + "|com/google/protobuf/ByteString\\.copyFrom\\(.*"
            + "|io/netty/buffer/\\w+\\.(buffer|heapBuffer|directBuffer|ioBuffer|copiedBuffer|copy)\\(.*"
            + "|io/netty/buffer/ByteBufUtil\\.getBytes\\(.*");

    private static final Pattern ROW = Pattern.compile("(\\S+) +(\\d+) +(\\S.*)");

    /** A place in the source of a class, or of one of its nested classes. */
    record Site(String method, int line) {

        @Override
        public String toString() {
            return method + ":" + line;
        }
    }

    private Allocations() {}

    /** Returns the sites of a top-level class. */
    static List<Site> in(String className) {
        ClassModel type = parse(className.replace('.', '/'));
        List<Site> sites = new ArrayList<>();
        type.methods().forEach(method -> find(method, sites));
        type.findAttribute(Attributes.nestMembers())
                .ifPresent(nest -> nest.nestMembers()
                        .forEach(member ->
                                parse(member.asInternalName()).methods().forEach(method -> find(method, sites))));
        return sites;
    }

    private static void find(MethodModel method, List<Site> sites) {
        int line = 0;
        boolean isSmall = false;
        for (CodeElement element : method.code().map(code -> code.elementList()).orElse(List.of())) {
            if (element instanceof LineNumber number) {
                line = number.line();
            } else if (element instanceof LabelTarget) {
                isSmall = false; // Another branch may bring another size.
            } else if (element instanceof Instruction instruction) {
                if (allocates(instruction, isSmall)) {
                    sites.add(new Site(method.methodName().stringValue(), line));
                }
                isSmall = instruction instanceof ConstantInstruction constant
                        && constant.constantValue() instanceof Integer size
                        && size < SMALL_BYTES;
            }
        }
    }

    /** @param isSmall whether the last instruction has pushed a small constant */
    private static boolean allocates(Instruction instruction, boolean isSmall) {
        if (instruction instanceof InvokeInstruction call) {
            String name = call.owner().asInternalName()
                    + "."
                    + call.name().stringValue()
                    + call.type().stringValue();
            return SIZED.matcher(name).matches()
                    ? !isSmall
                    : COPYING.matcher(name).matches();
        }
        return instruction instanceof NewPrimitiveArrayInstruction array
                && array.typeKind() == TypeKind.BYTE
                && !isSmall;
    }

    /** Returns how many sites each class may have, by its full name. */
    static Map<String, Integer> exceptions() {
        Map<String, Integer> allowed = new TreeMap<>();
        String prefix = "";
        for (String line : Lists.lines(LIST)) {
            Matcher row = ROW.matcher(line);
            if (line.startsWith("[")) {
                prefix = "dev.varve." + line.substring(1, line.length() - 1) + ".";
            } else if (!row.matches() || allowed.put(prefix + row.group(1), Integer.valueOf(row.group(2))) != null) {
                throw new IllegalArgumentException(LIST + " needs each class once, with a number and a bound: " + line);
            }
        }
        return allowed;
    }

    private static ClassModel parse(String internalName) {
        return ClassFile.of().parse(read(internalName + ".class"));
    }

    private static byte[] read(String resource) {
        try (InputStream in = Objects.requireNonNull(ClassLoader.getSystemResourceAsStream(resource), resource)) {
            return in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
