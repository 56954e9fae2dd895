package dev.varve.storage.log;

import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import java.util.Collections;
import java.util.NavigableSet;
import java.util.SortedSet;
import java.util.TreeSet;

/** What Raft needs to know about the whole log. Collected while the log is read at opening. Not thread-safe. */
public final class LogSurvey {

    private final TermRuns terms = new TermRuns();
    private final NavigableSet<Long> configurations = new TreeSet<>();

    LogSurvey() {}

    /** Starts after an entry. Its term is 0 if it is unknown. */
    void begin(LogState before) {
        terms.reset(before.lastIndex());
        if (before.lastTerm() > 0) {
            terms.append(before.lastIndex(), before.lastTerm());
        }
    }

    /** Adds the next record of the log. */
    void add(RecordHeader header) {
        long index = header.index();
        if (header.type().isEntry()) {
            terms.append(index, header.term());
            if (header.type() == RecordType.CONFIGURATION) {
                configurations.add(index);
            }
        } else if (header.type() == RecordType.TRUNCATION) {
            terms.truncateSuffix(index);
            configurations.tailSet(index, false).clear();
        } else if (header.type() == RecordType.RESET) {
            terms.reset(index);
            configurations.clear();
        }
    }

    /** Returns the terms of the entries that were read, and of the one before them. */
    public TermRuns terms() {
        return terms;
    }

    /** Returns the indexes of the configuration entries that were read. */
    public SortedSet<Long> configurations() {
        return Collections.unmodifiableSortedSet(configurations);
    }
}
