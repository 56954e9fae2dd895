package dev.varve.transfer.follow;

import dev.varve.client.Entry;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Outage;
import dev.varve.transfer.importer.Deadlines;
import dev.varve.transfer.importer.Signer;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Sets deadlines through the target's port for Redis clients. HTTP only takes the time that is left. */
public record ExactDeadlines(Port.Opener opener, Outage outage, Signer signer) implements Deadlines {

    /** Allows for the error with which the clock of the server is known. */
    private static final long MARGIN_MILLIS = 2000;

    /** Each key has two arguments. A last key with only one is the signature. */
    private static final String SCRIPT = """
            if #ARGV % 2 == 1 then redis.call('SET', KEYS[#KEYS], ARGV[#ARGV]) end
            for i = 1, #ARGV / 2 do
              local key = KEYS[i]
              local shift = redis.call('PEXPIRETIME', key) - ARGV[2 * i - 1]
              if shift > 0 and shift <= tonumber(ARGV[2 * i]) then
                redis.call('PEXPIREAT', key, ARGV[2 * i - 1])
              end
            end
            """;

    @Override
    public void set(List<Deadline> deadlines) {
        try (Port port = new Port(opener, outage)) {
            long aheadMillis = clockAheadMillis(port);
            List<byte[]> keys =
                    new ArrayList<>(deadlines.stream().map(Deadline::key).toList());
            Entry signature = signer.signature(keys);
            if (signature != null) {
                keys.add(signature.key());
            }
            List<byte[]> command = Rewriter.of("EVAL", SCRIPT, keys.size());
            command.addAll(keys);
            for (Deadline deadline : deadlines) {
                command.add(Numbers.text(deadline.millis() + aheadMillis));
                command.add(Numbers.text(deadline.lateMillis() + MARGIN_MILLIS));
            }
            if (signature != null) {
                command.add(signature.value());
            }
            port.call("set a deadline", command);
        }
    }

    /** Returns by how much the server's clock is certainly ahead, or behind. So a slow reply shifts no deadline. */
    private static long clockAheadMillis(Port port) {
        InstantSource clock = Environment.system().wallClock();
        long before = clock.millis();
        if (port.call("tell its time", Rewriter.of("TIME")) instanceof List<?> time
                && time.getFirst() instanceof byte[] seconds
                && time.getLast() instanceof byte[] micros) {
            long millis = Objects.requireNonNull(Numbers.parse(seconds)) * 1000
                    + Objects.requireNonNull(Numbers.parse(micros)) / 1000;
            return millis - Math.clamp(millis, before, Math.max(before, clock.millis()));
        }
        return 0;
    }
}
