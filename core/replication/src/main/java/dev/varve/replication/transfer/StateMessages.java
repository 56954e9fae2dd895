package dev.varve.replication.transfer;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.manifest.ManifestState;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Bodies of the messages that transfer a checkpoint between members; see docs/formats/raft-messages.md. */
final class StateMessages {

    private static final int REFUSED = 0;
    private static final int GRANTED = 1;

    private StateMessages() {}

    /**
     * A checkpoint that its sender keeps for a while, to be fetched.
     *
     * @param id identifies the offer in requests for pieces
     */
    record Offer(long id, ShippedState checkpoint) {}

    /**
     * Requests a piece of a file.
     *
     * @param offer the id of the offer
     */
    record PieceRequest(long offer, FileName file, long offset, int length) {

        byte[] encode() {
            BodyWriter out = new BodyWriter(32).i64(offer);
            return put(out, file).i64(offset).i32(length).bytes();
        }

        static PieceRequest decode(byte[] body) {
            BodyReader in = new BodyReader(body);
            return new PieceRequest(in.i64(), name(in), in.i64(), in.i32());
        }
    }

    /** The other node refused a request. */
    static final class RefusedException extends Exception {

        private static final long serialVersionUID = 1L;

        RefusedException(String words) {
            super(words);
        }
    }

    static byte[] refusal(String words) {
        return new BodyWriter(64).u8(REFUSED).text(words).bytes();
    }

    private static BodyReader granted(byte[] body) throws RefusedException {
        BodyReader in = new BodyReader(body);
        if (in.u8() != GRANTED) {
            throw new RefusedException(in.text());
        }
        return in;
    }

    static byte[] encode(Offer offer) {
        ManifestState state = offer.checkpoint().state();
        ByteBuffer edits = state.encode();
        byte[] bytes = new byte[edits.remaining()];
        edits.get(bytes);
        BodyWriter out = new BodyWriter(64 + bytes.length)
                .u8(GRANTED)
                .i64(offer.id())
                .i64(state.storeId().high())
                .i64(state.storeId().low())
                .longBytes(bytes)
                .i32(offer.checkpoint().files().size());
        for (ShippedFile file : offer.checkpoint().files()) {
            put(out, file.name()).i64(file.sizeBytes());
        }
        return out.bytes();
    }

    static Offer decodeOffer(byte[] body) throws RefusedException, CorruptionException, UnsupportedVersionException {
        BodyReader in = granted(body);
        long id = in.i64();
        StoreId storeId = new StoreId(in.i64(), in.i64());
        ManifestState state =
                ManifestState.decode(storeId, ByteBuffer.wrap(in.longBytes()), new FileName(FileKind.MANIFEST, id));
        int count = in.i32();
        List<ShippedFile> files = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            files.add(new ShippedFile(name(in), in.i64()));
        }
        return new Offer(id, new ShippedState(state, files));
    }

    static byte[] piece(byte[] bytes) {
        return new BodyWriter(1 + Integer.BYTES + bytes.length)
                .u8(GRANTED)
                .longBytes(bytes)
                .bytes();
    }

    /** Returns the bytes of a piece, as a slice of the message. */
    static ByteBuffer decodePiece(byte[] body) throws RefusedException {
        return granted(body).longSlice();
    }

    private static BodyWriter put(BodyWriter out, FileName name) {
        return out.u8(name.kind().code()).i64(name.id());
    }

    private static FileName name(BodyReader in) {
        int code = in.u8();
        long id = in.i64();
        for (FileKind kind : FileKind.values()) {
            if (kind.code() == code) {
                return new FileName(kind, id);
            }
        }
        throw new IllegalArgumentException("unknown kind of file: " + code);
    }
}
