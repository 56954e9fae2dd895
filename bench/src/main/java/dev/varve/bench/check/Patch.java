package dev.varve.bench.check;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_byte;
import static java.lang.constant.ConstantDescs.CD_int;

import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;

/** Code that the {@link Agent} adds to the start of a method of a server. */
enum Patch {
    /**
     * Raises JRaft's election timeout to 20 s, so a stall causes no election. Unlike {@code --election-timeout}, this
     * also slows the heartbeats, from one every 50 ms to one every 2 s.
     */
    RARE_HEARTBEATS("com.alipay.sofa.jraft.option.NodeOptions", "setElectionTimeoutMs", "(I)V"),

    /**
     * Commits an entry only when all three nodes have it. Otherwise a slow follower stores several entries with one
     * fsync, and does so after the client has its answer.
     */
    UNANIMOUS_COMMITS("com.alipay.sofa.jraft.entity.Ballot", "isGranted", "()Z"),

    /** Drops the extra heartbeats that announce a commit if the next write is late. Reads then fail. */
    NO_COMMIT_NOTICES(
            "com.alipay.sofa.jraft.core.Replicator",
            "sendHeartbeat",
            "(Lcom/alipay/sofa/jraft/util/ThreadId;Lcom/alipay/sofa/jraft/rpc/RpcResponseClosure;)V"),

    /** Reads values by system calls, as a store does that exceeds its memory. Mapped pages could not be dropped. */
    NO_MAPPINGS("dev.varve.storage.io.LinuxFile", "readMapped", "([BIIJ)Z"),

    /** A fault that the check must find: an fsync before each fdatasync. */
    EXTRA_FSYNC("dev.varve.storage.io.LinuxFunctions", "fdatasync", "(Ljava/lang/foreign/MemorySegment;I)I"),

    /** A fault that the check must find: a copy of each value that is written. */
    EXTRA_COPY("dev.varve.storage.format.FrameEncoder", "put", "(ZI[B[BJZ)Ldev/varve/storage/format/FrameEncoder;");

    private static final int ELECTION_MILLIS = 20_000;
    private static final int VALUE_PARAMETER = 3;

    final String className;
    private final String method;
    private final String descriptor;

    Patch(String className, String method, String descriptor) {
        this.className = className;
        this.method = method;
        this.descriptor = descriptor;
    }

    /**
     * Returns a class file with the patch.
     *
     * @throws IllegalArgumentException if the class lacks the method
     */
    byte[] apply(byte[] classFile) {
        ClassModel model = ClassFile.of().parse(classFile);
        if (model.methods().stream().noneMatch(this::isTarget)) {
            throw new IllegalArgumentException(
                    className + " has no method " + method + descriptor + ". Adapt " + Patch.class.getName() + ".");
        }
        CodeTransform prefix = new CodeTransform() {
            @Override
            public void atStart(CodeBuilder code) {
                addCode(code);
            }

            @Override
            public void accept(CodeBuilder code, CodeElement element) {
                code.with(element);
            }
        };
        return ClassFile.of().transformClass(model, ClassTransform.transformingMethodBodies(this::isTarget, prefix));
    }

    private boolean isTarget(MethodModel candidate) {
        return candidate.methodName().equalsString(method)
                && candidate.methodType().equalsString(descriptor);
    }

    private void addCode(CodeBuilder code) {
        switch (this) {
            case RARE_HEARTBEATS -> code.loadConstant(ELECTION_MILLIS).istore(code.parameterSlot(0));
            case UNANIMOUS_COMMITS -> // The field counts the missing votes down: 0 after two votes, -1 after three.
                code.aload(code.receiverSlot())
                        .getfield(ClassDesc.of(className), "quorum", CD_int)
                        .ifThen(Opcode.IFEQ, majority -> majority.iconst_0().ireturn());
            case NO_COMMIT_NOTICES -> // The rest of the method must stay reachable, or the JVM rejects its debug
                // tables.
                code.iconst_1().ifThen(CodeBuilder::return_);
            case NO_MAPPINGS ->
                code.iconst_1().ifThen(always -> always.iconst_0().ireturn());
            case EXTRA_FSYNC ->
                code.aload(code.parameterSlot(0))
                        .iload(code.parameterSlot(1))
                        .invokestatic(ClassDesc.of(className), "fsync", MethodTypeDesc.ofDescriptor(descriptor))
                        .pop();
            case EXTRA_COPY ->
                code.aload(code.parameterSlot(VALUE_PARAMETER))
                        .invokevirtual(CD_byte.arrayType(), "clone", MethodTypeDesc.of(CD_Object))
                        .checkcast(CD_byte.arrayType())
                        .astore(code.parameterSlot(VALUE_PARAMETER));
        }
    }
}
