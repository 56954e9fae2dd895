package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A Redis command as an operation. It calls the command's function, and its result is the encoded reply. So a new
 * command needs no codec. Immutable.
 */
public final class RedisCall implements EncodedOperation, Task, Origin.Publisher {

    /** An optional byte after the arguments. The origin may follow it. */
    private static final byte IN_PIPELINE = 1;

    private static final byte[] ONLY_IN_PIPELINE = {IN_PIPELINE};
    private static final byte[] NOTHING = {};

    private final RedisCommand command;
    private final Arguments arguments;
    private final boolean version3;
    private final RedisNode node;
    private final boolean untilKnown;
    private final boolean inPipeline;
    private final @Nullable Origin origin;

    /** The operations of a command that has a {@link PlanFunction}. They are made before any lock is taken. */
    private final @Nullable Plan plan;

    private final List<byte[]> keys;

    /**
     * Creates the call of a command whose arguments have the right number.
     *
     * @param arguments {@linkplain Arguments#in with their database}
     * @throws CommandException if the command is refused whatever the keys hold
     */
    public RedisCall(RedisCommand command, Arguments arguments, boolean version3, RedisNode node) {
        EmptyKey.check(command, arguments);
        this(command, arguments, version3, node, false, false, null);
    }

    private RedisCall(
            RedisCommand command,
            Arguments arguments,
            boolean version3,
            RedisNode node,
            boolean untilKnown,
            boolean inPipeline,
            @Nullable Origin origin) {
        this.command = command;
        this.arguments = arguments;
        this.version3 = version3;
        this.node = node;
        this.untilKnown = untilKnown;
        this.inPipeline = inPipeline;
        this.origin = origin;
        this.plan = command.function() instanceof PlanFunction planned
                ? planned.planner().plan(arguments)
                : null;
        this.keys = plan == null ? namedKeys(command, arguments) : List.of();
    }

    private static List<byte[]> namedKeys(RedisCommand command, Arguments arguments) {
        int[] indexes = command.keys().indexes(arguments);
        List<byte[]> keys = new ArrayList<>(indexes.length);
        for (int index : indexes) {
            keys.add(arguments.key(index));
        }
        return keys;
    }

    /** Returns this call for a blocked client; see {@link #isRepeatedUntilKnown}. */
    public RedisCall untilKnown() {
        return new RedisCall(command, arguments, version3, node, true, inPipeline, origin);
    }

    @Override
    public Plan plan(Form form) {
        return plan != null && (form == Form.DIRECT || plan.operations().isEmpty()) ? plan : Plan.encoded(this);
    }

    // ---- As an operation ----

    @Override
    public Result apply(KeyView view) {
        ReplyBytes out = new ReplyBytes(version3, view);
        try {
            if (plan == null) {
                command.function().run(new Call(arguments, arguments.database(), view, node, origin), out);
            } else {
                plan.run(view, out);
            }
        } catch (CommandException e) {
            out.clear();
            out.error(e.reply());
        }
        return out.result();
    }

    @Override
    public List<byte[]> keys() {
        return plan == null ? keys : ofAll(plan, Operation::keys);
    }

    @Override
    public byte @Nullable [] homeKey() {
        return publishes() ? arguments.bytes(1) : EncodedOperation.super.homeKey();
    }

    @Override
    public List<byte[]> changedKeys() {
        if (plan != null) {
            return ofAll(plan, Operation::changedKeys);
        }
        return keys.subList(
                0, onlyReads() ? 0 : Math.min(keys.size(), command.keys().changedMax()));
    }

    @Override
    public List<byte[]> keysWithValue() {
        return plan == null ? List.of() : ofAll(plan, Operation::keysWithValue);
    }

    @Override
    public List<byte[]> suffixes(int countMax) {
        return command.function() instanceof MemberFunction named ? named.suffixes(arguments, countMax) : List.of();
    }

    @Override
    public List<KeyRange> deletedRanges() {
        return plan == null ? List.of() : ofAll(plan, Operation::deletedRanges);
    }

    private static <T> List<T> ofAll(Plan plan, Function<Operation, List<T>> part) {
        if (plan.operations().size() == 1) {
            return part.apply(plan.operations().getFirst());
        }
        List<T> all = new ArrayList<>();
        plan.operations().forEach(operation -> all.addAll(part.apply(operation)));
        return all;
    }

    @Override
    public boolean deletesAll() {
        return plan != null
                && plan.operations().size() == 1
                && plan.operations().getFirst().deletesAll();
    }

    @Override
    public boolean returnsValue() {
        return plan == null || plan.returnsValues();
    }

    @Override
    public boolean onlyReads() {
        return command.has(Flag.READ_ONLY);
    }

    @Override
    public long sizeBytes() {
        return arguments.sizeBytes();
    }

    @Override
    public boolean needsName() {
        return untilKnown || command.has(Flag.TAKES);
    }

    @Override
    public boolean setsMany() {
        return command.name().startsWith("mset");
    }

    @Override
    public boolean takes() {
        return command.takesItems();
    }

    @Override
    public boolean isRepeatedUntilKnown() {
        return untilKnown;
    }

    @Override
    public EncodedOperation inPipeline() {
        return new RedisCall(command, arguments, version3, node, untilKnown, true, origin);
    }

    @Override
    public EncodedOperation from(Origin.Source source) {
        return publishes()
                ? new RedisCall(
                        command, arguments, version3, node, untilKnown, inPipeline, source.of(command, arguments))
                : this;
    }

    private boolean publishes() {
        return command.category().equals(Publishing.CATEGORY);
    }

    /** Two nodes that ask each other must keep threads for the answers. */
    @Override
    public @Nullable ThreadShare share() {
        return origin != null && origin.receivers() == Origin.UNCOUNTED ? node.share() : null;
    }

    @Override
    public boolean isInPipeline() {
        return inPipeline;
    }

    // ---- Between nodes: docs/formats/raft-messages.md ----

    @Override
    public byte[] encode() {
        byte[] end = end();
        ByteBuffer out = ByteBuffer.allocate(2 + arguments.encodedBytes() + end.length);
        arguments.encode(out.put(RedisNode.CALL).put((byte) (version3 ? 3 : 2)));
        return out.put(end).array();
    }

    /** Returns the optional bytes after the arguments. */
    private byte[] end() {
        if (origin == null) {
            return inPipeline ? ONLY_IN_PIPELINE : NOTHING;
        }
        byte[] from = Origin.encode(origin);
        return ByteBuffer.allocate(1 + from.length)
                .put(inPipeline ? IN_PIPELINE : 0)
                .put(from)
                .array();
    }

    @Override
    public List<byte[]> encodeInPieces() {
        List<byte[]> pieces = new ArrayList<>();
        pieces.add(new byte[] {RedisNode.CALL, (byte) (version3 ? 3 : 2)});
        arguments.encode(pieces);
        if (inPipeline || origin != null) {
            pieces.add(end());
        }
        return pieces;
    }

    static RedisCall decode(ByteBuffer in, RedisNode node) {
        boolean version3 = in.get() == 3;
        Arguments arguments = Arguments.decode(in);
        RedisCommand command = RedisCommands.find(arguments.bytes(0));
        if (command == null || !command.accepts(arguments.size())) {
            throw new IllegalArgumentException("unknown Redis command: " + arguments.shown(0));
        }
        boolean inPipeline = in.hasRemaining() && in.get() == IN_PIPELINE;
        return new RedisCall(command, arguments, version3, node, false, inPipeline, Origin.decode(in));
    }
}
