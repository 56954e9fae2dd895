package dev.varve.testkit;

/**
 * Decides what happens to a test that lacks a tool or a right. A developer's build skips the test. With
 * {@code CI=true} in the environment the test fails, since CI installs all tools.
 */
public final class MissingTool {

    private MissingTool() {}

    /**
     * Returns the reason for skipping a test, or a part of it.
     *
     * @throws AssertionError in CI
     */
    public static String skip(String reason) {
        return skip(reason, "true".equals(System.getenv("CI")));
    }

    static String skip(String reason, boolean inCi) {
        if (inCi) {
            throw new AssertionError(
                    reason + "\nWith CI=true this test is not skipped. Add the package to its suite in .ci/suites.");
        }
        return reason;
    }
}
