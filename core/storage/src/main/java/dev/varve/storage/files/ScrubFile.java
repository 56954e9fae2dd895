package dev.varve.storage.files;

import dev.varve.storage.format.FileName;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@linkplain ScrubPosition position} of an unfinished scrub. A position that is lost only makes the scrub
 * read files again, so failures are logged and not thrown. Used by one thread at a time.
 */
public final class ScrubFile {

    private static final Logger logger = LoggerFactory.getLogger(ScrubFile.class);

    /** Its magic is VSCR. */
    private static final NumberFile FILE = new NumberFile(FileName.SCRUB, 0x52435356);

    private final StoreDirectory store;
    private boolean mayExist;
    private boolean failed;

    public ScrubFile(StoreDirectory store) {
        this.store = store;
        this.mayExist = store.namesAtOpening().stream().anyMatch(name -> name.startsWith(FileName.SCRUB));
    }

    /** True if a scrub has begun to save its position, and has not ended. */
    public boolean isUnfinished() {
        return mayExist;
    }

    /** Returns the position, or the start if there is none. */
    public ScrubPosition read() {
        try {
            return mayExist
                    ? new ScrubPosition(FILE.readAll(store.files(), store.path(), 1 + ScrubPosition.SUSPECTS_MAX))
                    : new ScrubPosition();
        } catch (IOException e) {
            logger.warn("the scrub starts again, since its position cannot be read: {}", IoErrors.describe(e));
            return new ScrubPosition();
        }
    }

    public void write(ScrubPosition position) {
        mayExist = true;
        try {
            FILE.write(store.files(), store.path(), position.numbers());
            failed = false;
        } catch (IOException e) {
            if (!failed) {
                logger.warn("cannot save the position of the scrub: {}", IoErrors.describe(e));
            }
            failed = true;
        }
    }

    /** Records that the scrub has ended. */
    public void delete() {
        try {
            if (mayExist) {
                FILE.delete(store.files(), store.path());
                mayExist = false;
            }
        } catch (IOException e) {
            logger.warn("cannot delete the position of the finished scrub: {}", IoErrors.describe(e));
        }
    }
}
