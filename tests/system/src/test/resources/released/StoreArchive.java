import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.zip.CRC32C;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * Packs stores together with lists of what they must contain. Thread-safe. Every archive has these lists:
 *
 * <pre>
 * keys   key in hexadecimal, then for each value that it may have its length and CRC32C, or "none"; more than one
 *        if a write was not answered before the kill
 * sizes  path and size of each file; the archive leaves out zeroes at the end
 * </pre>
 */
final class StoreArchive {

    final Map<String, List<String>> keys = new ConcurrentSkipListMap<>();
    private final Map<String, List<String>> lists = new TreeMap<>();

    /** Returns a value that compresses well, so that the archive stays small. */
    static byte[] value(int seed, int length) {
        StringBuilder text = new StringBuilder();
        while (text.length() < length) {
            text.append("value-").append(seed).append('-');
        }
        return text.substring(0, length).getBytes(UTF_8);
    }

    static String hex(byte[] key) {
        return HexFormat.of().formatHex(key);
    }

    static String text(byte[] value) {
        CRC32C checksum = new CRC32C();
        checksum.update(value);
        return value.length + "-" + Long.toHexString(checksum.getValue());
    }

    synchronized void add(String list, String line) {
        lists.computeIfAbsent(list, _ -> new ArrayList<>()).add(line);
    }

    synchronized void clear(String list) {
        lists.remove(list);
    }

    /** Copies the lists outside of folders, as they are now, into a folder of the archive. */
    synchronized void copyTo(String folder) {
        Map.copyOf(lists).forEach((name, lines) -> {
            if (!name.contains("/")) {
                lists.put(folder + name, List.copyOf(lines));
            }
        });
        addKeys(folder + "keys");
    }

    private void addKeys(String list) {
        keys.forEach((key, values) -> add(list, key + " " + String.join(" ", values)));
    }

    synchronized void pack(Path archive, Path directory) throws IOException {
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(archive));
                var all = Files.walk(directory)) {
            zip.setLevel(9);
            for (Path file : all.filter(Files::isRegularFile).sorted().toList()) {
                byte[] bytes = Files.readAllBytes(file);
                int length = bytes.length;
                while (length > 0 && bytes[length - 1] == 0) {
                    length--;
                }
                zip.putNextEntry(new ZipEntry(directory.relativize(file).toString()));
                zip.write(bytes, 0, length);
                add("sizes", directory.relativize(file) + " " + bytes.length);
            }
            addKeys("keys");
            for (var list : lists.entrySet()) {
                zip.putNextEntry(new ZipEntry(list.getKey()));
                zip.write((String.join("\n", list.getValue()) + "\n").getBytes(UTF_8));
            }
        }
        System.out.printf("%s: %,d keys, %,d bytes%n", archive, keys.size(), Files.size(archive));
    }
}
