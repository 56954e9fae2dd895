package dev.varve.redisserver.resp;

import dev.varve.http.net.GrowthPermit;
import dev.varve.http.net.Intake;
import dev.varve.http.net.TimedRequest;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.Arguments;
import dev.varve.service.SizeLimits;
import dev.varve.service.uploads.UploadSizes;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Reads the commands of one connection. Used only on the connection's event loop. */
final class CommandReader extends Intake {

    /** How many bytes are read ahead while no command can begin. After that, the socket is not read. */
    private static final int READ_AHEAD_BYTES = 16 << 10;

    /** A connection that is refused may send its first command for so long, to learn why. */
    private static final long REFUSAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final RespConnection connection;
    private final Backlog backlog;
    private final CommandDispatcher dispatcher;
    private final CommandDecoder decoder;
    private final CommandSize size;
    private final GrowthPermit permit;

    /** Bytes that are not decoded yet, or null. */
    private @Nullable ByteBuf input;

    private @Nullable Request request;
    /** Whether {@link #request} has been read completely. */
    private boolean complete;

    /** Whether the command that is being read has waited for memory, or for its turn to get some. */
    private boolean hasWaited;

    private boolean decoding;
    private long arrivedNanos;
    private boolean backlogDue;

    /** The reply to the next command, after which the connection closes; or null. */
    private @Nullable Problem refusal;

    private long refusedNanos;

    /** Null unless a pipeline was too long. */
    private @Nullable PipelineRefusal overflow;

    /** The long value of the command that is being read, or null. */
    private @Nullable SetUpload upload;

    /** The same for the last command, until it is answered. */
    private @Nullable SetUpload finishing;

    CommandReader(RespConnection connection, Backlog backlog) {
        super(connection);
        this.connection = connection;
        this.backlog = backlog;
        this.permit = new GrowthPermit(connection);
        this.dispatcher = new CommandDispatcher(connection);
        SizeLimits limits = connection.server().limits();
        this.size = new CommandSize(connection.loop().network().memory().partBytes());
        this.decoder = new CommandDecoder(UploadSizes.alwaysPlainBytes(limits), limits.stringBytesMax(), size);
    }

    /** Takes bytes from the socket, which belong to this reader from now on. */
    void take(ByteBuf bytes) {
        connection.received(bytes.readableBytes());
        if (backlog.hasInput() || (!isWanted() && heldBytes() >= READ_AHEAD_BYTES)) {
            backlog.add(bytes);
        } else {
            append(bytes);
        }
        Problem waiting = refusal;
        refusal = null;
        if (waiting != null) {
            refuse(waiting);
        }
        advance();
    }

    private void append(ByteBuf bytes) {
        ByteBuf held = input == null ? null : input.discardReadBytes(); // A long pipeline may never leave it empty.
        input = held == null
                ? bytes
                : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(
                        connection.channel().alloc(), held, bytes);
    }

    /** Records the request of the command that has been read, so that its deadline is checked. */
    void handles(Request current) {
        request = current;
        complete = true;
        readingEnded(current.startNanos());
    }

    /** Called some times a second. */
    void tick(long now) {
        dispatcher.tick(now);
        if (refusal != null
                && (now - refusedNanos > REFUSAL_NANOS
                        || connection.loop().network().draining())) {
            refusal = null;
            connection.closeWhenSent();
        } else if (overflow != null) {
            if (overflow.isOver(now) && !hasInput()) {
                connection.closeWhenSent();
            }
        } else if ((state() == State.HEAD || commandWaits()) && backlog.isStuck(now)) {
            refusePipeline();
        } else if (permit.isAwaited() && permit.tryShare(permitBytes())) {
            cancelWait();
            reserve();
            advance();
        } else if (backlog.hasInput() || !connection.channel().isWritable() || blocksOwnMemory() || permit.isHeld()) {
            advance(); // Memory may have become free.
        }
    }

    /** Returns whether the current command waits for memory. */
    boolean awaitsMemory() {
        return state() == State.MEMORY;
    }

    /** Its turn may never come: an earlier reply can wait until the client reads. */
    private boolean commandWaits() {
        return state() == State.MEMORY || state() == State.TURN;
    }

    private void refusePipeline() {
        overflow = new PipelineRefusal(connection);
        if (commandWaits()) {
            if (!decoder.hasBegun()) { // The command has been read completely.
                overflow.add();
            }
            connection.abandonAnswer();
            abandon();
            next();
        }
        connection.queue().end();
        advance();
    }

    @Override
    protected @Nullable TimedRequest request() {
        return request;
    }

    @Override
    protected long bodyBytes() {
        return decoder.arrivedBytes() + (upload == null ? 0 : upload.receivedBytes());
    }

    @Override
    protected boolean hasInput() {
        return heldBytes() > 0 || decoder.hasBegun() || backlog.hasInput();
    }

    @Override
    protected long unleasedBytes() {
        long commandBytes = 0;
        if (leaseBytes() == 0 && (decoder.hasBegun() || state() == State.MEMORY)) {
            commandBytes = decoder.keptBytesMax();
        }
        return (input == null ? 0 : input.capacity())
                + commandBytes
                + backlog.unleasedBytes()
                + connection.queue().unleasedBytes();
    }

    @Override
    protected int missingBytes() {
        return upload != null || state() == State.LINGER
                ? Integer.MAX_VALUE
                : Math.max(decoder.missingBytes() - heldBytes(), heldBytes()); // The reads of a long line double.
    }

    // ---- Decoding ----

    @Override
    protected void decode() {
        closeIfAnswered();
        if (decoding) {
            return; // A command that is answered at once asks for the next one.
        }
        decoding = true;
        try {
            do {
                decodeAll();
            } while (connection.plans().proceed() && input != null && isWanted());
            if (overflow != null && state() == State.HEAD) {
                overflow.answer();
            }
        } finally {
            decoding = false;
        }
        if (state() == State.LINGER || state() == State.CLOSED) {
            releaseInput();
            backlog.dropInput();
        }
        if (connection.inputEnded() && !backlog.hasInput() && (overflow == null || overflow.isAnswered())) {
            endWithInput();
        }
        if (state() == State.HEAD && !hasInput()) {
            awaitNothing();
        }
        if (backlog.hasInput() && !backlogDue && isWanted()) {
            backlogDue = true;
            connection.readLater(this::takeBacklog);
        }
        backlog.trim();
        trimPermit();
        if (blocksOwnMemory()) {
            hurry();
        }
        connection.setReading(readsSocket());
    }

    private void decodeAll() {
        boolean more = input != null && isWanted();
        arrivedNanos = more ? connection.loop().now() : arrivedNanos;
        while (more && input != null && isWanted()) {
            more = decodeNext(input);
            dropEmptyInput();
        }
    }

    /** Returns by how much {@link CommandSize#chargedBytes} exceeds the size of the current command. */
    long extraBytes() {
        return size.chargedBytes() - size.memoryBytes();
    }

    /** Returns when the current command began. Commands that are decoded together share one look at the clock. */
    long startNanos() {
        return decoding && state() == State.WORK
                ? arrivedNanos
                : connection.loop().now();
    }

    /** Returns whether the current command waits for memory, while it, later commands or a transaction hold some. */
    private boolean blocksOwnMemory() {
        return state() == State.MEMORY
                && (leaseBytes() > 0
                        || (connection.channel().isWritable() // A client that does not read gets no more.
                                && (backlog.holdsInput() || connection.queue().heldBytes() > 0)));
    }

    private boolean readsSocket() {
        if (state() == State.LINGER || state() == State.CLOSED) {
            return state() == State.LINGER;
        }
        boolean lacksInput = isWanted() || (state() != State.MEMORY && heldBytes() < READ_AHEAD_BYTES);
        return (lacksInput && !backlog.hasInput()) || backlog.takesInput();
    }

    private void takeBacklog() {
        backlogDue = false;
        ByteBuf bytes = backlog.poll();
        if (bytes != null) {
            append(bytes);
            advance();
        }
    }

    private boolean isWanted() {
        return state() == State.BODY || (state() == State.HEAD && (overflow != null || connection.canBegin()));
    }

    private int heldBytes() {
        return input == null ? 0 : input.readableBytes();
    }

    /** Returns false if the next command has not arrived yet. */
    private boolean decodeNext(ByteBuf bytes) {
        if (upload != null && upload.receivedBytes() < upload.length()) {
            upload.take(bytes);
            return true;
        }
        size.setCopiesKeys(
                connection.database().number() != 0 || connection.queue().selects());
        size.setBytesBeside(connection.queue().memoryBytes());
        CommandDecoder.State found;
        try {
            found = decoder.decode(bytes, connection.login().isStranger());
        } catch (ProtocolException e) {
            overflow = null;
            abandon();
            decoder.drop();
            connection.takeNoMore();
            connection.answerError("ERR Protocol error: " + e.getMessage());
            return true;
        }
        if (overflow != null) {
            if (found == CommandDecoder.State.MEMORY) {
                decoder.drop();
            } else if (found == CommandDecoder.State.COMMAND) {
                overflow.add();
            }
        } else if (found == CommandDecoder.State.MEMORY) {
            allocate();
            hasWaited |= commandWaits();
        } else if (found == CommandDecoder.State.LONG_VALUE && leaseBytes() == 0) {
            request = connection.newRequest();
            whenFirst(this::beginUpload);
        } else if (found == CommandDecoder.State.COMMAND) {
            if (leaseBytes() == 0 && !decoder.isDropped()) {
                withMemory(size.chargedBytes(), this::dispatch); // Many small commands can wait for their answers.
                if (state() == State.MEMORY && request == null) {
                    request = connection.newRequest();
                }
            } else {
                reduceLease(size.chargedBytes());
                dispatch();
            }
        }
        return found != CommandDecoder.State.INPUT;
    }

    CommandDispatcher dispatcher() {
        return dispatcher;
    }

    private void dispatch() {
        work();
        SetUpload value = upload;
        upload = null;
        dispatcher.dispatch(decoder, value);
        if (value != null) {
            finishing = value;
            connection.awaitAnswers();
            closeIfAnswered();
        }
    }

    private void beginUpload() {
        SetUpload value = new SetUpload(connection, decoder.valueBytes());
        if (value.start(new Arguments(decoder.beforeValue(), connection.database()))) {
            upload = value;
            decoder.leaveValue();
        } else {
            awaitBody();
        }
    }

    private void closeIfAnswered() {
        if (finishing != null && connection.allAnswered()) {
            finishing.close();
            finishing = null;
        }
    }

    // ---- Memory ----

    /** Reserves memory for a command that is not small, before its next argument is read. */
    private void allocate() {
        if (leaseBytes() == 0 && connection.plans().mayNeed(size.chargedBytes())) {
            whenFirst(this::allocate);
            return;
        }
        request = request == null ? connection.newRequest() : request;
        if (connection.server().tooLarge(decoder) != null) {
            drop();
            return;
        }
        connection.queue().leaveRoom(size.chargedBytes());
        if (leaseBytes() == 0) {
            trimPermit();
        }
        if (!(decoder.mayGrow() || permit.isHeld()) || permit.tryShare(permitBytes())) {
            reserve();
        } else if (connection.allAnswered()) {
            permit.withSole(this::reserve);
        } else {
            whenFirst(this::allocate);
        }
    }

    /** Returns the next size of the lease. It doubles, so that few arguments need the budget. */
    private long nextLeaseBytes() {
        return Math.max(
                size.chargedBytes(),
                Math.min(2 * leaseBytes(), connection.server().shareBytes()));
    }

    /** Returns what a permit must cover before the lease grows. */
    private long permitBytes() {
        return connection.plans().bytesBeforeReplies() + nextLeaseBytes();
    }

    private void reserve() {
        long bytes = size.chargedBytes();
        if (leaseBytes() == 0) {
            withMemory(bytes, this::readOn);
        } else if (growLease(nextLeaseBytes()) || growLease(bytes)) {
            readOn();
        } else if (!awaitLarger(bytes, permit.unsharedBytes(leaseBytes()), this::readOn)) {
            drop();
        }
    }

    private void readOn() {
        grant();
        if (state() != State.BODY) {
            awaitBody();
        }
    }

    /** Skips the rest of the current command, which then gets an error. */
    private void drop() {
        releaseLease();
        decoder.drop();
        awaitBody();
    }

    GrowthPermit permit() {
        return permit;
    }

    /** Keeps only the permit for commands that may still need memory. */
    private void trimPermit() {
        boolean isArriving = decoder.hasBegun() && (leaseBytes() > 0 || state() == State.MEMORY);
        if (permit.isHeld() && !isArriving && !backlog.awaitsMemory()) {
            permit.reduce(connection.plans().bytesBeforeReplies());
        }
    }

    /** Lets the command grow into its memory, but not beyond the limit for its size. */
    private void grant() {
        long room = connection.server().commandBytesMax(decoder.mayExceedValue()) - size.bytes();
        size.grant(size.chargedBytes() + Math.clamp(leaseBytes() - size.chargedBytes(), 0, room));
    }

    private void dropEmptyInput() {
        if (input != null && !input.isReadable()) {
            releaseInput();
        }
    }

    private void releaseInput() {
        if (input != null) {
            input.release();
            input = null;
        }
    }

    private void endWithInput() {
        // While the client does not read, complete commands may be left.
        boolean done = state() == State.HEAD && connection.allAnswered() && (isWanted() || heldBytes() == 0);
        if (state() == State.BODY || done) {
            connection.closeWhenSent();
        }
    }

    // ---- Ends of commands ----

    @Override
    protected void next() {
        request = null;
        complete = false;
        hasWaited = false;
        super.next();
    }

    @Override
    protected void refuse(Problem problem) {
        if (state() == State.HEAD && !hasInput()) { // A client would take it for the reply to its next command.
            refusal = problem;
            refusedNanos = connection.loop().now();
            return;
        }
        boolean isLate = problem.code() == ErrorCode.OVERLOADED || problem.code() == ErrorCode.DEADLINE_EXCEEDED;
        if (isLate && hasWaited && decoder.hasBegun() && upload == null) { // The client is not to blame.
            hasWaited = false;
            abandon();
            request = connection.newRequest();
            drop();
            advance();
            return;
        }
        Request refused = complete ? request : null;
        boolean arriving = state() == State.BODY || state() == State.MEMORY;
        abandon();
        connection.abandonAnswer();
        if (refused == null) { // The next command cannot be found in the input.
            decoder.drop();
            connection.takeNoMore();
            refused = connection.newRequest();
            if (arriving) {
                readingEnded(refused.startNanos());
            }
        }
        connection.queue().broken();
        connection.answerProblem(refused, problem);
    }

    @Override
    protected void abandon() {
        super.abandon();
        closeIfAnswered();
        if (upload != null) {
            decoder.skip(upload.length() - upload.receivedBytes());
            upload.close();
            upload = null;
        }
        if (state() == State.CLOSED) {
            permit.reduce(0);
            releaseInput();
        }
    }
}
