package dev.varve.replication.tls;

import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.handler.ssl.SslContext;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;

/**
 * A TLS handshake between two settings, without a connection. It detects a key that does not match its certificate, or
 * an unsigned certificate, before a peer does.
 */
public final class TestHandshake {

    private static final int STEPS_MAX = 100;

    private TestHandshake() {}

    /**
     * Runs the handshake.
     *
     * @throws SSLException if it fails
     */
    public static void run(SslContext caller, SslContext callee) throws SSLException {
        SSLEngine calls = caller.newEngine(UnpooledByteBufAllocator.DEFAULT);
        SSLEngine answers = callee.newEngine(UnpooledByteBufAllocator.DEFAULT);
        int bytes = 4 * calls.getSession().getPacketBufferSize();
        ByteBuffer toCallee = ByteBuffer.allocate(bytes);
        ByteBuffer toCaller = ByteBuffer.allocate(bytes);
        calls.beginHandshake();
        answers.beginHandshake();
        for (int step = 0; step < STEPS_MAX && !(isDone(calls) && isDone(answers)); step++) {
            step(calls, toCaller, toCallee);
            step(answers, toCallee, toCaller);
        }
        if (!isDone(calls) || !isDone(answers)) {
            throw new SSLException("a test handshake of the certificate with itself did not complete");
        }
    }

    private static boolean isDone(SSLEngine engine) {
        return engine.getHandshakeStatus() == SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING;
    }

    private static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
        switch (engine.getHandshakeStatus()) {
            case NEED_WRAP -> engine.wrap(ByteBuffer.allocate(0), out);
            case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> {
                in.flip();
                engine.unwrap(in, ByteBuffer.allocate(in.capacity()));
                in.compact();
            }
            case NEED_TASK -> {
                for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
                    task.run();
                }
            }
            case FINISHED, NOT_HANDSHAKING -> {}
        }
    }
}
