package dev.varve.transfer.follow;

import dev.varve.client.CollectionPart;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Prefix;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Turns the {@link FarDeadlines} back into real ones. Keys and fields that are overdue end at once. */
final class LastStep {

    private static final int AT_ONCE = 500;
    private static final int BYTES_AT_ONCE = 1 << 20;

    /**
     * Each key has an argument: nothing for its own deadline, or a mark and the name of a field. The script reads each
     * deadline itself, so it can be repeated, also beside writers.
     */
    private static final String SCRIPT = """
            local from, to, count = %d, %d, 0
            for i, key in ipairs(KEYS) do
              local field = ARGV[i] ~= '' and ARGV[i]:sub(2)
              local at = field and redis.pcall('HPEXPIRETIME', key, 'FIELDS', 1, field)[1]
                  or not field and redis.call('PEXPIRETIME', key)
              if at and at >= from and at < to then
                local real = string.format('%%d', at - from)
                if field then
                  redis.call('HPEXPIREAT', key, real, 'FIELDS', 1, field)
                else
                  redis.call('PEXPIREAT', key, real)
                end
                count = count + 1
              end
            end
            return count
            """.formatted(FarDeadlines.START_MILLIS, FarDeadlines.END_MILLIS);

    private static final byte[] FIELD_MARK = {'f'};

    private final Target target;
    private final Port port;
    private final Meter meter;
    private final List<byte[]> keys = new ArrayList<>();
    private final List<byte[]> fields = new ArrayList<>();
    private long bytes;
    private long count;

    LastStep(Target target, Port port, Meter meter) {
        this.target = target;
        this.port = port;
        this.meter = meter;
    }

    /**
     * Returns how many deadlines it has set.
     *
     * @param datesFields whether fields may have some. Then all values are read, and otherwise only the keys
     */
    long run(List<RangeQuery> ranges, boolean datesFields) {
        for (RangeQuery range : ranges) {
            target.scan(datesFields ? range : range.withKeysOnly(), this::examine);
        }
        flush();
        return count;
    }

    private void examine(Listed listed) {
        Duration timeLeft = listed.ttl();
        if (!(listed instanceof CollectionPart later) || later.part() == 0) {
            meter.step(1);
            if (timeLeft != null && FarDeadlines.mayBePostponed(timeLeft)) {
                add(listed.key(), new byte[0]);
            }
        }
        if (listed instanceof CollectionPart part && part.type().equals("hash")) {
            for (List<byte[]> item : part.items()) {
                if (item.size() == 3) {
                    add(part.key(), Prefix.add(FIELD_MARK, item.getFirst()));
                }
            }
        }
    }

    private void add(byte[] key, byte[] field) {
        keys.add(key);
        fields.add(field);
        bytes += key.length + field.length;
        if (keys.size() >= AT_ONCE || bytes >= BYTES_AT_ONCE) {
            flush();
        }
    }

    private void flush() {
        if (!keys.isEmpty()) {
            set(keys, fields);
        }
        keys.clear();
        fields.clear();
        bytes = 0;
    }

    /** A string is written again with its deadline, so many large ones can exceed the limits of a script. */
    private void set(List<byte[]> someKeys, List<byte[]> theirFields) {
        int size = someKeys.size();
        List<byte[]> command = Rewriter.of("EVAL", SCRIPT, size);
        command.addAll(someKeys);
        command.addAll(theirFields);
        if ((size == 1 ? port.call("set a deadline", command) : port.ask(command)) instanceof Long changed) {
            count += changed;
        } else if (size > 1) {
            set(someKeys.subList(0, size / 2), theirFields.subList(0, size / 2));
            set(someKeys.subList(size / 2, size), theirFields.subList(size / 2, size));
        }
    }
}
