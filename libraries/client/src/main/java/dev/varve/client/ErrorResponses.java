package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ReceivedProblem;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Turns error responses into exceptions, and tells Varve's errors from those of a gateway in front of it. */
final class ErrorResponses {

    private static final Set<String> CODES = codes(Arrays.stream(ErrorCode.values()));

    /** The server gives these only after it has looked for an earlier attempt of the write. */
    private static final Set<String> DECISIONS = codes(Stream.of(
            ErrorCode.PRECONDITION_FAILED, ErrorCode.NOT_A_NUMBER, ErrorCode.OUT_OF_RANGE, ErrorCode.WRONG_TYPE));

    private static final Pattern TITLE = Pattern.compile("(?is)<title>(.*?)</title>");

    private ErrorResponses() {}

    private static Set<String> codes(Stream<ErrorCode> errors) {
        return errors.map(ErrorCode::code).collect(Collectors.toUnmodifiableSet());
    }

    /** Returns the exception for a response with an error status. */
    static VarveException failure(Call call, HttpResponse<?> response, byte[] body) {
        int status = response.statusCode();
        ReceivedProblem problem = withoutHtml(ReceivedProblem.parse(status, body));
        if (problem.is(ErrorCode.OUTCOME_UNKNOWN)) {
            return new OutcomeUnknownException(problem);
        }
        if (problem.is(ErrorCode.KEY_NOT_FOUND)) {
            return new NotFoundException(problem.message());
        }
        if (isGatewayFailure(status, problem)) {
            String message = problem.message() + ". A gateway at "
                    + response.uri().getRawAuthority() + " gave this answer, not the server";
            return call.write() // The server behind the gateway may have received it.
                    ? new OutcomeUnknownException(message + ": the write may or may not have been applied.", null)
                    : new OverloadedException(message + ". Is the server running?", retryAfter(response), "");
        }
        return status == 429 || status == 503
                ? new OverloadedException(problem.message(), retryAfter(response), problem.code())
                : RefusedException.of(status, problem, Transport.revision(response.headers()));
    }

    /** Returns whether a gateway got no response from the server. Some gateways have codes of their own. */
    static boolean isGatewayFailure(int status, ReceivedProblem problem) {
        return status >= 500 && !CODES.contains(problem.code());
    }

    /** Returns whether Varve has refused the request, and not a gateway. */
    static boolean isVarves(RefusedException refusal) {
        return CODES.contains(refusal.code());
    }

    /** Returns whether a gateway has no route to the server. Some say so while the server restarts. */
    static boolean isNoRoute(RefusedException refusal) {
        return refusal.status() == 404 && !isVarves(refusal);
    }

    /**
     * Returns whether a failure is the outcome of the write, also if an earlier attempt was lost. Other refusals, such
     * as that of a secret that has expired meanwhile, say nothing about earlier attempts.
     */
    static boolean settlesWrite(VarveException failure) {
        return failure instanceof NotFoundException
                || (failure instanceof RefusedException refusal && DECISIONS.contains(refusal.code()));
    }

    /** Reduces the error page of a gateway to its title or text. */
    private static ReceivedProblem withoutHtml(ReceivedProblem problem) {
        if (!problem.code().isEmpty() || !problem.detail().startsWith("<")) {
            return problem;
        }
        Matcher title = TITLE.matcher(problem.detail());
        String text = title.find() ? title.group(1) : problem.detail().replaceAll("<[^>]*>?", " ");
        return new ReceivedProblem(
                "", problem.title(), text.replaceAll("\\s+", " ").strip(), "", -1);
    }

    /** Accepts only seconds. The other form, a date, would depend on the clocks of both machines. */
    private static Duration retryAfter(HttpResponse<?> response) {
        return response.headers().firstValue("Retry-After").stream()
                .filter(text -> text.matches("[0-9]{1,6}"))
                .map(text -> Duration.ofSeconds(Long.parseLong(text)))
                .findFirst()
                .orElse(Duration.ZERO);
    }
}
