import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/** What the Java programs share; see trial.py. */
final class Steps {

    static final List<String> PORTS = List.of(System.getenv("PORTS").split(",", -1));
    static final String SECRET = System.getenv("SECRET").isEmpty() ? null : System.getenv("SECRET");
    static final boolean HAS_SENTINELS = PORTS.size() > 1;
    static final boolean FAILS_OVER = !System.getenv("KILLS").equals("0");

    interface Step {
        void run(int number) throws Exception;
    }

    private Steps() {}

    static void expect(String what, Object found, Object wanted) {
        if (!Objects.equals(found, wanted)) {
            System.out.println("wrong " + what + ": " + found + ", not " + wanted);
        }
    }

    /** Waits until a condition holds, and reports it if that takes a minute. */
    static void until(String what, BooleanSupplier condition) throws InterruptedException {
        for (long end = System.nanoTime() + 60_000_000_000L; !condition.getAsBoolean(); Thread.sleep(10)) {
            if (System.nanoTime() - end > 0) {
                System.out.println("wrong not in time: " + what);
                System.exit(1);
            }
        }
    }

    static void eachNumber(Step step) throws IOException, InterruptedException {
        System.out.println("ready");
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                step.run(Integer.parseInt(line));
                System.out.println("accepted " + line + "\ndone " + line);
            } catch (Exception e) {
                e.printStackTrace();
                System.out.println("refused " + line);
                Thread.sleep(100);
            }
        }
    }
}
