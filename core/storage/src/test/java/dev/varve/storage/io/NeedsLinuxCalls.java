package dev.varve.storage.io;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.condition.EnabledIf;

/** Skips a test where the store uses the portable file calls: outside Linux, and with {@code varve.test.portable}. */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@EnabledIf(
        value = "dev.varve.storage.io.NeedsLinuxCalls$Condition#isMet",
        disabledReason = "the test needs the system calls of Linux")
public @interface NeedsLinuxCalls {

    /** Decides whether the test runs. */
    final class Condition {

        private Condition() {}

        public static boolean isMet() {
            return LinuxCalls.instance() != null;
        }
    }
}
