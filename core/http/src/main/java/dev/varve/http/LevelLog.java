package dev.varve.http;

import dev.varve.storage.format.ClusterLevel;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs the {@link ClusterLevel} at the start and whenever it rises, since that decides whether there is a way back. */
public final class LevelLog {

    private static final Logger logger = LoggerFactory.getLogger(LevelLog.class);

    private final int maxLevel;
    private int logged = -1;

    public LevelLog(int maxLevel) {
        this.maxLevel = maxLevel;
    }

    /** Logs the level if it is new. Must not be called concurrently. */
    void look(int level) {
        String line = line(level);
        if (line != null && level > maxLevel) {
            logger.warn("{}", line);
        } else if (line != null) {
            logger.info("{}", line);
        }
    }

    /** Returns the line that is due, or null. */
    public @Nullable String line(int level) {
        if (level == logged) {
            return null;
        }
        String line = (logged < 0 ? "The data have level " : "The level of the data has risen to ") + level
                + ": the oldest version that can open them is " + ClusterLevel.oldestVersion(level);
        logged = level;
        return level > maxLevel ? line + ". --max-level " + maxLevel + " cannot lower the level" : line;
    }
}
