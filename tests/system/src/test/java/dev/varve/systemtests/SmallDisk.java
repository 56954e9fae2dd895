package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A small file system in memory, which a test can fill and empty. To mount it takes root. */
final class SmallDisk implements AutoCloseable {

    private static final String BALLAST = "ballast";

    private final Path root;

    private SmallDisk(Path root) {
        this.root = root;
    }

    /**
     * Mounts one at an empty directory, which is made.
     *
     * @return null if that is not allowed here
     */
    static @Nullable SmallDisk mount(Path root, int mebibytes) throws IOException, InterruptedException {
        Files.createDirectories(root);
        if (run("mount", "-t", "tmpfs", "-o", "size=" + mebibytes + "m", "varve-test", root.toString())) {
            return new SmallDisk(root);
        }
        System.out.println(MissingTool.skip("no disk will be full: only root can mount a file system"));
        return null;
    }

    Path root() {
        return root;
    }

    /** Returns the used part, from 0 to 1. The monitor keeps the disk from being busy when it is unmounted. */
    synchronized double fullness() {
        return 1 - (double) root.toFile().getUsableSpace() / root.toFile().getTotalSpace();
    }

    void resize(int mebibytes) throws IOException, InterruptedException {
        assertThat(run("mount", "-o", "remount,size=" + mebibytes + "m", root.toString()))
                .as("resizing " + root)
                .isTrue();
    }

    /** Takes all the space that is left. */
    void fill() throws IOException {
        byte[] zeroes = new byte[4096];
        try (OutputStream ballast = Files.newOutputStream(root.resolve(BALLAST))) {
            while (true) {
                ballast.write(zeroes);
            }
        } catch (IOException full) {
            assertThat(full).hasMessageContaining("No space left");
        }
    }

    /** Gives back what {@link #fill} took. */
    void empty() throws IOException {
        Files.delete(root.resolve(BALLAST));
    }

    @Override
    public synchronized void close() {
        try {
            assertThat(run("umount", root.toString())).as("unmounting " + root).isTrue();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static boolean run(String... command) throws IOException, InterruptedException {
        return Program.exitCode(new ProcessBuilder(List.of(command))
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start())
                == 0;
    }
}
