package dev.varve.cli.doctor;

import static dev.varve.protocol.Finding.Severity.ERROR;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Failure;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.Routes;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Asks the servers of {@code --url} for their findings. */
final class RunningServer {

    /** The id of the finding that an address gives no answer. */
    static final String UNREACHABLE = "unreachable";

    private static final int OK = 200;
    private static final int SERVER_ERRORS = 500;
    private static final ClientOptions ONCE = ClientOptions.defaults().withRetryFor(Duration.ZERO);

    private final ConnectionOptions connection;
    private final List<Finding> failures = new ArrayList<>();

    private RunningServer(ConnectionOptions connection) {
        this.connection = connection;
    }

    /**
     * Returns the report of the first server that gives one, which covers its whole cluster. Each server before it is
     * a finding.
     *
     * @throws Failure if a server refuses the user
     */
    static FindingsReport check(ConnectionOptions connection) {
        List<URI> urls;
        try (VarveClient all = connection.connect()) {
            urls = all.servers();
        }
        RunningServer servers = new RunningServer(connection);
        for (URI url : urls) {
            FindingsReport report = servers.ask(url.toString());
            if (report != null) {
                servers.failures.addAll(report.findings());
                return new FindingsReport(servers.failures, report.nodes(), report.missing());
            }
        }
        return new FindingsReport(servers.failures, List.of(), List.of());
    }

    private @Nullable FindingsReport ask(String url) {
        try (VarveClient client = connection.connect(url, ONCE)) {
            ToolClient.Page page = ToolClient.of(client).page(Routes.FINDINGS + "?nodes=all");
            if (page.status() == OK) {
                return withMoves(FindingsReport.parse(page.text()), client);
            }
            ReceivedProblem problem = problem(page);
            if (problem.is(ErrorCode.NOT_READY)) {
                failures.add(notReady(url, problem, ToolClient.of(client).page(Routes.READYZ)));
                return null;
            }
            String why = problem.code().isEmpty()
                    ? "Its status is " + page.status() + "."
                    : ErrorMessage.ofPage(page.text());
            if (page.status() < SERVER_ERRORS) {
                throw new Failure(url + " refuses the request for its findings. " + why);
            }
            failures.add(new Finding(
                    "not-ready",
                    ERROR,
                    null,
                    url + " cannot check itself. " + why,
                    "Read the log of that server. 'varve status' shows when it is ready."));
        } catch (VarveException e) {
            failures.add(new Finding(
                    UNREACHABLE,
                    ERROR,
                    null,
                    String.valueOf(e.getMessage()),
                    "If the server does not start, check its machine with 'varve doctor --config FILE' or 'varve doctor"
                            + " --data DIR'."));
        }
        return null;
    }

    private static ReceivedProblem problem(ToolClient.Page page) {
        return ReceivedProblem.parse(page.status(), page.text().getBytes(StandardCharsets.UTF_8));
    }

    /** A node that may lack some users refuses all of them. But its probe tells clients on its machine the cause. */
    private static Finding notReady(String url, ReceivedProblem refusal, ToolClient.Page probe) {
        ReceivedProblem cause = problem(probe);
        boolean isTold = cause.is(ErrorCode.NOT_READY) && !cause.detail().isEmpty();
        return new Finding(
                "not-ready",
                ERROR,
                null,
                url + " cannot check itself. " + refusal.detail()
                        + (isTold && !cause.detail().equals(refusal.detail()) ? " " + cause.detail() : ""),
                isTold
                        ? cause.remedy()
                        : "Run 'varve doctor' on the machine of that server. Only there does it name the cause,"
                                + " the missing nodes and the remedy.");
    }

    /** A broken server is not asked for keys, since it may let the request wait. */
    private static FindingsReport withMoves(FindingsReport report, VarveClient client) {
        List<Finding> found = new ArrayList<>(report.findings());
        if (found.stream().noneMatch(finding -> finding.severity() == ERROR)) {
            found.addAll(UnfinishedMove.check(client));
        }
        return new FindingsReport(found, report.nodes(), report.missing());
    }
}
