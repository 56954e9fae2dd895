package dev.varve.transfer;

import dev.varve.client.CollectionPart;
import dev.varve.redis.StringItem;

/** Tells the parts of long strings from those of collections. */
public final class Parts {

    private Parts() {}

    public static boolean isOfString(CollectionPart part) {
        return part.type().equals(StringItem.TYPE);
    }

    /** Returns what a part adds to the size of its key. A string counts with its length, in its last part. */
    public static long valueBytes(CollectionPart part) {
        if (!isOfString(part) || part.items().isEmpty()) {
            return part.sizeBytes();
        }
        StringItem item = StringItem.of(part.items().getLast());
        return item.isLast() ? item.stringLength() : 0;
    }
}
