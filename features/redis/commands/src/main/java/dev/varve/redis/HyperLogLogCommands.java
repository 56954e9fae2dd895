package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;

import dev.varve.sequencer.events.KeyEvent;
import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;

/** The commands that estimate the number of distinct elements, with a {@link HyperLogLog} in a string. */
final class HyperLogLogCommands {

    /** The work of one pass over the registers. */
    private static final int PASS_STEPS = HyperLogLog.REGISTERS / StringValue.STEP_BYTES;

    private HyperLogLogCommands() {}

    static Family family() {
        return new Family("hyperloglog")
                .write("pfadd", -2, Keys.FIRST, HyperLogLogCommands::pfadd, DENY_OOM, FAST)
                .read("pfcount", -2, Keys.ALL, HyperLogLogCommands::pfcount)
                .write("pfmerge", -2, Keys.ALL.changingFirst(), HyperLogLogCommands::pfmerge, DENY_OOM);
    }

    /** Returns the union of the first key, which the caller has read, and the further keys up to an index. */
    private static HyperLogLog union(Call call, StringValue first, int end) {
        HyperLogLog union = new HyperLogLog();
        call.view().spend(PASS_STEPS);
        Set<byte[]> merged = new TreeSet<>(Arrays::compare);
        for (int index = 1; index < end; index++) {
            if (!merged.add(call.bytes(index))) {
                continue; // Naming a key again must not multiply the work.
            }
            StringValue value = index == 1 ? first : StringValue.read(call, index);
            if (value.exists()) {
                call.view().spend(PASS_STEPS);
                union.merge(value.bytes());
            }
        }
        return union;
    }

    private static void pfadd(Call call, ReplyWriter out) {
        StringValue borrowed = StringValue.borrow(call, 1);
        if (HyperLogLog.isDense(borrowed)) {
            out.integer(addToDense(call, borrowed) ? 1 : 0);
            return;
        }
        StringValue value = borrowed.bytes().length == borrowed.length() ? borrowed : StringValue.read(call, 1);
        if (value.exists() && HyperLogLog.isDamaged(value.bytes())) {
            out.integer(addToDamaged(call, value) ? 1 : 0);
            return;
        }
        HyperLogLog sketch = union(call, value, 2);
        boolean changed = !value.exists();
        for (int i = 2; i < call.size(); i++) {
            changed |= sketch.add(element(call, i));
        }
        if (changed) {
            value.replace(call, sketch.encode());
            call.emit(KeyEvent.PFADD, 1);
        }
        out.integer(changed ? 1 : 0);
    }

    /** Changes the registers in place. */
    private static boolean addToDense(Call call, StringValue borrowed) {
        StringValue value = borrowed;
        boolean changed = false;
        for (int i = 2; i < call.size(); i++) {
            if (HyperLogLog.addToDense(call, value, element(call, i))) {
                value = StringValue.borrow(call, 1);
                changed = true;
            }
        }
        if (changed) {
            HyperLogLog.invalidateCount(call, value);
            call.emit(KeyEvent.PFADD, 1);
        }
        return changed;
    }

    /** Returns an argument, and counts the work of hashing it. */
    private static byte[] element(Call call, int index) {
        call.view().spend(1 + call.bytes(index).length / StringValue.STEP_BYTES);
        return call.bytes(index);
    }

    /** As in Redis, the elements before the one that meets the damage stay added. */
    private static boolean addToDamaged(Call call, StringValue value) {
        byte[] string = value.bytes();
        boolean changed = false;
        CommandException refusal = null;
        for (int i = 2; i < call.size() && refusal == null; i++) {
            call.view().spend(1 + (string.length + call.bytes(i).length) / StringValue.STEP_BYTES);
            try {
                byte[] added = HyperLogLog.addToDamaged(string, call.bytes(i));
                changed |= added != null;
                string = added == null ? string : added;
            } catch (CommandException e) {
                refusal = e;
            }
        }
        if (changed) {
            value.replace(call, string);
        }
        if (refusal != null) {
            throw refusal;
        }
        call.emitIfAny(KeyEvent.PFADD, changed ? 1 : 0);
        return changed;
    }

    /** Redis stores the count in the string. Varve does not, so that any node can answer. */
    private static void pfcount(Call call, ReplyWriter out) {
        StringValue first = StringValue.read(call, 1);
        Long stored = call.size() == 2 && first.exists() ? HyperLogLog.storedCount(first.bytes()) : null;
        out.integer(stored != null ? stored : union(call, first, call.size()).count());
    }

    private static void pfmerge(Call call, ReplyWriter out) {
        StringValue target = StringValue.read(call, 1);
        target.replace(call, union(call, target, call.size()).encode());
        call.emit(KeyEvent.PFADD, 1);
        out.ok();
    }
}
