package dev.varve.protocol;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The last slow requests of a node: its report in the answer of {@value Routes#SLOW}.
 *
 * <pre>{@code
 * {"node":"n1","thresholdMicros":100000,"total":17,"requests":[
 *  {"id":16,"time":"2026-12-23T02:00:00.123Z","micros":412000,"protocol":"http","operation":"PUT /v1/key",
 *   "key":"app/a","user":"app","client":"10.0.0.7:51234","requestBytes":512,"answerBytes":0,"outcome":"ok",
 *   "stages":[{"stage":"disk","micros":409000},{"stage":"other","micros":3000}],"gcPauseMicros":0}]}
 * }</pre>
 *
 * @param thresholdMicros the value of {@code --slow-request}; -1 if slow requests are not recorded
 * @param total the number of slow requests since the server started
 * @param requests the newest first
 */
public record SlowRequests(long thresholdMicros, long total, List<Entry> requests) {

    public static final NodeReports.Form<SlowRequests> FORM =
            new NodeReports.Form<>(SlowRequests::write, SlowRequests::read);

    public SlowRequests {
        requests = List.copyOf(requests);
    }

    /**
     * A slow request. Every user with the right {@code monitor} sees all fields but the key, so no other field may hold
     * text that the client has sent.
     *
     * @param id counts the slow requests of the node, from 0
     * @param time when the request ended
     * @param micros its duration, without the time that the client chose to wait
     * @param protocol {@code http} or {@code redis}
     * @param operation method and route, or the name of the Redis command
     * @param key its first key, or its prefix; null if it has none
     * @param user null if the request had no user
     * @param client the address and port of the client
     * @param outcome {@code ok}, or the code of the error
     * @param stages the stages that took time, in the order of {@link SlowStage}. They add up to the duration
     * @param gcPauseMicros the pauses of the garbage collector that overlapped. This time is part of the stages
     */
    public record Entry(
            long id,
            Instant time,
            long micros,
            String protocol,
            String operation,
            @Nullable ShownKey key,
            @Nullable String user,
            String client,
            long requestBytes,
            long answerBytes,
            String outcome,
            List<Stage> stages,
            long gcPauseMicros) {

        public Entry {
            stages = List.copyOf(stages);
        }

        /** Returns the stage that took the most time. */
        public Stage largestStage() {
            return stages.stream()
                    .max(Comparator.comparingLong(Stage::micros))
                    .orElse(new Stage(SlowStage.OTHER.label(), micros));
        }

        /** See {@link ShownKey#shownIf}. */
        public Entry shownIf(Predicate<byte[]> readable) {
            return new Entry(
                    id,
                    time,
                    micros,
                    protocol,
                    operation,
                    key == null ? null : key.shownIf(readable),
                    user,
                    client,
                    requestBytes,
                    answerBytes,
                    outcome,
                    stages,
                    gcPauseMicros);
        }

        private void write(JsonWriter json) {
            json.number("id", id);
            json.time("time", time);
            json.number("micros", micros);
            json.text("protocol", protocol);
            json.text("operation", operation);
            if (key != null) {
                key.write("key", json);
            }
            json.text("user", user);
            json.text("client", client);
            json.number("requestBytes", requestBytes);
            json.number("answerBytes", answerBytes);
            json.text("outcome", outcome);
            json.objects("stages", stages, Stage::write);
            json.number("gcPauseMicros", gcPauseMicros);
        }

        private static Entry read(JsonFields json) {
            return new Entry(
                    json.number("id"),
                    json.time("time"),
                    json.number("micros"),
                    json.text("protocol"),
                    json.text("operation"),
                    ShownKey.readOptional("key", json),
                    json.optionalText("user"),
                    json.text("client"),
                    json.number("requestBytes"),
                    json.number("answerBytes"),
                    json.text("outcome"),
                    json.objects("stages", Stage::read),
                    json.number("gcPauseMicros"));
        }
    }

    /**
     * The time in one stage.
     *
     * @param stage the label of a {@link SlowStage}. A newer server may know others
     */
    public record Stage(String stage, long micros) {

        private void write(JsonWriter json) {
            json.text("stage", stage);
            json.number("micros", micros);
        }

        private static Stage read(JsonFields json) {
            return new Stage(json.text("stage"), json.number("micros"));
        }
    }

    /** Hides keys; see {@link ShownKey#shownIf}. */
    public SlowRequests shownIf(Predicate<byte[]> readable) {
        return new SlowRequests(
                thresholdMicros,
                total,
                requests.stream().map(entry -> entry.shownIf(readable)).toList());
    }

    private void write(JsonWriter json) {
        json.number("thresholdMicros", thresholdMicros);
        json.number("total", total);
        json.objects("requests", requests, Entry::write);
    }

    private static SlowRequests read(JsonFields json) {
        return new SlowRequests(
                json.number("thresholdMicros"), json.number("total"), json.objects("requests", Entry::read));
    }
}
