package dev.varve.cli.insight;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.RequestTarget;
import dev.varve.sequencer.failures.FailureReason;

/** Fetches the reports of servers, and explains why one is missing. */
public final class Reports {

    private static final int OK = 200;

    private Reports() {}

    /** Returns the target that asks all nodes. */
    static RequestTarget ofAllNodes(String route) {
        return new RequestTarget(route).with(QueryParameters.NODES, "all");
    }

    /** Returns the answer of a route that needs the right {@code monitor}. */
    public static String fetch(VarveClient client, RequestTarget target) {
        return fetch(client, target, "--monitor");
    }

    /**
     * Returns the answer of the first server that can be reached.
     *
     * @param rights the options of {@code varve user grant} that allow the request
     * @throws Failure if the server refuses
     */
    static String fetch(VarveClient client, RequestTarget target, String rights) {
        ToolClient.Page page = ToolClient.of(client).page(target.text());
        if (page.status() == OK) {
            return page.text();
        }
        ReceivedProblem problem =
                ReceivedProblem.parse(page.status(), page.text().getBytes(UTF_8));
        if (problem.is(ErrorCode.NOT_ALLOWED)) {
            boolean lacksPrefix = FailureReason.ofCode(problem.reason()) == FailureReason.RANGE_NOT_ALLOWED;
            throw new Failure(Printable.line(problem.detail())
                    + (lacksPrefix ? " Give a PREFIX that you may read: 'varve whoami' lists your rights." : "")
                    + " An administrator can allow this command with 'varve user grant NAME " + rights + "'.");
        }
        throw new Failure(Printable.line(
                problem.code().isEmpty() ? "No report: " + problem.message() : ErrorMessage.ofPage(page.text())));
    }

    /** Returns a sentence about a node without a report. */
    static String explain(NodeReports.Missing missing) {
        String why = switch (missing.reason()) {
            case NodeReports.Missing.SILENT -> " does not answer";
            case NodeReports.Missing.OLDER -> " runs an older version";
            default -> " could not make its report";
        };
        return "The node " + Printable.of(missing.node()) + why + ", so its requests are not shown.";
    }
}
