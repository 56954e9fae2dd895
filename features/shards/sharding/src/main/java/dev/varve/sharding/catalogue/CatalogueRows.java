package dev.varve.sharding.catalogue;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/** The bytes of the catalogue's rows: {@code docs/formats/catalogue.md}. */
public final class CatalogueRows {

    /** The first bytes of the keys. */
    static final byte SETTINGS = 12;

    private static final byte SHARD = 13;
    private static final byte KEPT = 14;
    static final byte JOB = 15;

    /** The second bytes of the further rows of settings. */
    private static final byte BALANCING = 1;

    private static final byte DRAINED = 2;
    private static final byte GONE = 3;

    private static final int FORMAT = 1;
    private static final byte[] NO_VALUE = {};

    private CatalogueRows() {}

    /** Adds some changes to a write. They become its first frames if there are none. */
    public static FrameEncoder addTo(FrameEncoder frames, List<? extends Catalogue.Change> changes) {
        for (Catalogue.Change change : changes) {
            byte[] value = value(change);
            byte kind = value.length == 0 ? FrameKind.DELETE : FrameKind.PUT;
            frames.add(kind, frames.frames() == 0, Frames.SYSTEM, key(change), value);
        }
        return frames;
    }

    static byte[] key(Catalogue.Change change) {
        return switch (change) {
            case Catalogue.Replicas _ -> new byte[] {SETTINGS};
            case Catalogue.Balancing _ -> new byte[] {SETTINGS, BALANCING};
            case Catalogue.Drained drained -> {
                byte[] name = drained.node().getBytes(UTF_8);
                yield key(SETTINGS, 1 + name.length).put(DRAINED).put(name).array();
            }
            case Catalogue.Listed shard ->
                key(SHARD, Integer.BYTES).putInt(shard.id()).array();
            case Catalogue.Unlisted old ->
                key(SHARD, Integer.BYTES).putInt(old.shard()).array();
            case Catalogue.Gone _ -> GoneShards.key();
            case Catalogue.Pinned pin -> PinRow.key(pin.boundary());
            case Catalogue.Kept kept ->
                key(KEPT, kept.prefix().length).put(kept.prefix()).array();
            case Job job -> key(JOB, Long.BYTES).putLong(job.number()).array();
            case Catalogue.Forgotten old ->
                key(JOB, Long.BYTES).putLong(old.job()).array();
        };
    }

    private static ByteBuffer key(byte kind, int more) {
        return ByteBuffer.allocate(1 + more).put(kind);
    }

    /** Returns no bytes for a delete. */
    static byte[] value(Catalogue.Change change) {
        BodyWriter out = new BodyWriter(128).u8(FORMAT);
        return switch (change) {
            case Catalogue.Replicas replicas -> out.i32(replicas.count()).bytes();
            case Catalogue.Listed shard -> write(out, shard).bytes();
            case Catalogue.Balancing settings ->
                out.u8(settings.paused() ? 1 : 0)
                        .i64(settings.maxShardBytes())
                        .i64(settings.replaceAfter().toMillis())
                        .i64(settings.rest().toMillis())
                        .bytes();
            case Catalogue.Drained drained -> drained.isDrained() ? out.bytes() : NO_VALUE;
            case Catalogue.Kept kept -> kept.isKept() ? out.bytes() : NO_VALUE;
            case Job job -> write(out, job).bytes();
            case Catalogue.Gone gone -> gone.ids().encode();
            case Catalogue.Pinned pin -> pin.isPinned() ? out.bytes() : NO_VALUE;
            case Catalogue.Unlisted _, Catalogue.Forgotten _ -> NO_VALUE;
        };
    }

    /** @throws StoreException of kind {@code CORRUPTION} if this version cannot read the row */
    static Catalogue.Change decode(byte[] key, byte[] value) {
        try {
            BodyReader in = new BodyReader(value);
            int format = in.u8();
            if (format != FORMAT) {
                throw new IllegalArgumentException("its format is " + format + ", not " + FORMAT);
            }
            return switch (key[0]) {
                case SETTINGS -> key.length == 1 ? new Catalogue.Replicas(in.i32()) : setting(key, value, in);
                case SHARD -> readListed(in);
                case KEPT -> new Catalogue.Kept(Arrays.copyOfRange(key, 1, key.length), true);
                case PinRow.KIND -> new Catalogue.Pinned(PinRow.boundary(key), true);
                case JOB -> readJob(in);
                default -> throw new IllegalArgumentException("its kind is " + key[0]);
            };
        } catch (IllegalArgumentException e) {
            throw new StoreException(
                    StoreException.Kind.CORRUPTION, "a row of the catalogue is invalid: " + e.getMessage(), e);
        }
    }

    private static Catalogue.Change setting(byte[] key, byte[] value, BodyReader in) {
        return switch (key[1]) {
            case BALANCING ->
                new Catalogue.Balancing(
                        in.u8() != 0, in.i64(), Duration.ofMillis(in.i64()), Duration.ofMillis(in.i64()));
            case DRAINED -> new Catalogue.Drained(new String(key, 2, key.length - 2, UTF_8), true);
            case GONE -> new Catalogue.Gone(GoneShards.decode(value));
            default -> throw new IllegalArgumentException("its kind of setting is " + key[1]);
        };
    }

    /** Writes a shard, at the end of a row or of a message. */
    public static BodyWriter write(BodyWriter out, Catalogue.Listed shard) {
        out.longBytes(shard.descriptor().encode()).texts(shard.voters());
        return shard.epoch() == 0 ? out : out.i32(shard.epoch());
    }

    /** Reads a shard. Throws an {@link IllegalArgumentException} if the bytes are none. */
    public static Catalogue.Listed readListed(BodyReader in) {
        return new Catalogue.Listed(Descriptor.decode(in.longBytes()), in.texts(), in.i32Or(0));
    }

    /** Writes a job, at the end of a row or of a message. */
    public static BodyWriter write(BodyWriter out, Job job) {
        out.i64(job.number())
                .i64(job.request())
                .text(job.kind().name())
                .text(job.step().name())
                .i32(job.shard())
                .i32(job.child())
                .optionalBytes(job.key())
                .texts(job.nodes())
                .optionalText(job.source())
                .optionalText(job.to())
                .text(job.user())
                .i64(job.startedMicros())
                .i64(job.endedMicros())
                .text(job.note())
                .text(job.rule());
        MergePlan merge = job.merge();
        return merge == null && job.reason().isEmpty()
                ? out
                : out.text(job.reason()).optionalBytes(merge == null ? null : merge.encode());
    }

    /** Reads a job. Throws an {@link IllegalArgumentException} if the bytes are none. */
    public static Job readJob(BodyReader in) {
        return new Job(
                in.i64(),
                in.i64(),
                Job.Kind.valueOf(in.text()),
                Job.Step.valueOf(in.text()),
                in.i32(),
                in.i32(),
                in.optionalBytes(),
                in.texts(),
                in.optionalText(),
                in.optionalText(),
                in.text(),
                in.i64(),
                in.i64(),
                in.text(),
                in.text(),
                in.textOr(""),
                in.u8Or(0) == 0 ? null : MergePlan.decode(in.longBytes()));
    }
}
