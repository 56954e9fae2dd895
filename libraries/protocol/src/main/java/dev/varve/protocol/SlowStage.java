package dev.varve.protocol;

import java.util.Locale;

/** The stages in which a slow request can spend its time. */
public enum SlowStage {
    READING("reading the request"),
    MEMORY("waiting for memory"),
    LEADER("waiting for the leader"),
    KEY("waiting for other writes of the key"),
    LOCK("waiting for locks in shards"),
    PREPARE("waiting for other shards to prepare"),
    DISK("waiting for the disk"),
    REPLICAS("waiting for replicas"),
    PACING("write pacing"),
    SENDING("sending the answer"),
    /** The time that belongs to no other stage. */
    OTHER("other work");

    private final String words;

    SlowStage(String words) {
        this.words = words;
    }

    /** The name in JSON. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Describes the stage with this label. The label of a stage that only a newer server knows stays as it is. */
    public static String words(String label) {
        for (SlowStage stage : values()) {
            if (stage.label().equals(label)) {
                return stage.words;
            }
        }
        return label;
    }
}
