package dev.varve.replication.messages;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class MessageIdsTest {

    /** Returns the names of the messages by their numbers, and fails if two have the same number. */
    private static NavigableMap<Integer, String> messages() throws IllegalAccessException {
        NavigableMap<Integer, String> names = new TreeMap<>();
        for (Field field : MessageIds.class.getFields()) {
            if (!field.getName().startsWith("NEWEST")) {
                String name = field.getName().toLowerCase(Locale.ROOT).replace('_', '-');
                assertThat(names.put(field.getInt(null), name)).as(name).isNull();
            }
        }
        return names;
    }

    @Test
    void nodesReportTheHighestNumber() throws IllegalAccessException {
        assertThat(messages().lastKey()).isEqualTo(MessageIds.NEWEST);
    }

    @Test
    void oneTableOfTheFormatsHasEveryNumber() throws IOException, IllegalAccessException {
        String page = Files.readString(Checkout.file("docs/formats/raft-messages.md"));
        int start = page.indexOf("\n### Numbers\n");
        List<String> rows = Pattern.compile("(?m)^\\| (\\d+) \\| (\\S+) \\|")
                .matcher(page.substring(start, page.indexOf("\n#", start + 1)))
                .results()
                .map(row -> row.group(1) + "=" + row.group(2))
                .toList();
        assertThat(rows)
                .isEqualTo(messages().entrySet().stream().map(Object::toString).toList());
    }
}
