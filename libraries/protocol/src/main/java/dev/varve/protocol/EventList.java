package dev.varve.protocol;

import java.util.List;

/**
 * The answer of {@value Routes#EVENTS}: {@code {"events":[...],"more":false}}. The route needs the right {@code
 * monitor}, and any node lists the events of the whole cluster. Its parameters are optional:
 *
 * <ul>
 *   <li>{@code from} and {@code to}: times in ISO 8601, such as {@code 2026-12-30T03:00:00Z}. Both are included;
 *   <li>{@code kind}: some of {@link Event#KINDS}, separated by commas;
 *   <li>{@code limit}: 1 to {@value #LIMIT_MAX}; the default is {@value #LIMIT_DEFAULT}.
 * </ul>
 *
 * @param events the newest events that match, oldest first
 * @param more true if the limit has left out older events
 */
public record EventList(List<Event> events, boolean more) {

    public static final int LIMIT_DEFAULT = 100;
    public static final int LIMIT_MAX = 1_000;

    public EventList {
        events = List.copyOf(events);
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.objects("events", events, Event::write);
            json.flag("more", more);
        });
    }

    public static EventList parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new EventList(json.objects("events", Event::read), json.flag("more"));
    }
}
