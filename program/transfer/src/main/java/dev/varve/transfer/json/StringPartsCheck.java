package dev.varve.transfer.json;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.redis.StringItem;
import dev.varve.transfer.Parts;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a file has all parts of each long string. A missing part would otherwise be imported as zeros, or leave
 * the string too short. The caller checks that the numbers of a key's parts have no gap.
 */
final class StringPartsCheck {

    /** The key of a string whose last item has not come yet, or null. The following fields are about it. */
    private byte @Nullable [] key;

    private long position;

    /** -1 before the first item. */
    private long length;

    /**
     * Takes the next object of the file. An export begins a key again after an outage, which replaces its parts so far.
     *
     * @throws IllegalArgumentException if parts are missing or malformed. The message has no full stop
     */
    void add(Listed next) {
        if (!Arrays.equals(key, next.key())) {
            requireComplete();
        }
        if (next instanceof CollectionPart part && Parts.isOfString(part)) {
            addPart(part);
        } else if (next instanceof CollectionPart other && other.part() > 0) {
            requireComplete();
        } else {
            key = null;
        }
    }

    private void addPart(CollectionPart part) {
        if (part.part() == 0) {
            key = part.key();
            position = 0;
            length = -1;
        } else if (key == null) {
            throw new IllegalArgumentException(
                    "the string " + Keys.show(part.key()) + " lacks the parts before part " + part.part());
        }
        for (List<byte[]> strings : part.items()) {
            StringItem item = StringItem.of(strings);
            if (item.offset() < position || (length >= 0 && item.stringLength() != length)) {
                throw new IllegalArgumentException("the item at offset " + item.offset() + " of the string "
                        + Keys.show(part.key()) + " does not continue the item before it");
            }
            position = item.end();
            length = item.stringLength();
        }
        if (position == length) {
            key = null;
        }
    }

    /** @throws IllegalArgumentException if the last string lacks its end */
    void requireComplete() {
        if (key != null) {
            throw new IllegalArgumentException("the parts of the string " + Keys.show(key) + " break off after "
                    + position + " bytes, so this key is incomplete. Export or copy the file again");
        }
    }
}
