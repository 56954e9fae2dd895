package dev.varve.redisserver.resp;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.net.PendingAnswer;
import dev.varve.http.net.RemoteClient;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.http.traffic.RequestFacts.Access;
import dev.varve.protocol.ErrorCode;
import dev.varve.service.Caller;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Describes a command that was slow or was sampled. Of its arguments, only keys are kept. */
final class CommandFacts {

    private CommandFacts() {}

    /**
     * @param answer null if the reply was not queued
     * @param error the problem that the reply stands for, or null
     * @param replyError the beginning of the reply if that is an error. A script can choose its text
     */
    static RequestFacts of(
            RespConnection connection,
            Request request,
            @Nullable PendingAnswer answer,
            @Nullable ErrorCode error,
            @Nullable String replyError,
            long answerBytes) {
        PipedCommand piped = answer instanceof PipedCommand command ? command : null;
        Caller caller = piped == null ? connection.login().last() : piped.caller;
        RemoteClient client = connection.login().client();
        String user = caller == null || error == ErrorCode.UNAUTHENTICATED ? null : caller.name();
        List<byte[]> keys = piped == null ? onlyKey(connection, request) : piped.keys();
        boolean refused = error == ErrorCode.UNAUTHENTICATED || error == ErrorCode.NOT_ALLOWED;
        // A transaction counts once, at EXEC. Only a queued command with keys succeeds without the store.
        boolean queued = answer != null && piped == null && replyError == null && request.kind() != OperationKind.OTHER;
        return new RequestFacts(
                Protocol.REDIS,
                CommandCounts.label(request.command()),
                queued || request.command().equals("multi") ? Access.UNCOUNTED : access(request, piped),
                keys,
                new RequestFacts.Client(
                        user,
                        client.address(),
                        client.port(),
                        Session.listed(connection.session().name())),
                request.sizeBytes(),
                answerBytes,
                error != null ? error.code() : replyError != null ? "error" : "ok",
                !refused && caller != null && caller.mayUseAll(keys));
    }

    private static Access access(Request request, @Nullable PipedCommand piped) {
        if (piped != null) {
            return piped.onlyReads ? Access.READS : Access.WRITES;
        }
        return switch (request.kind()) {
            case OTHER -> Access.NONE;
            case READ, RANGE -> Access.READS;
            default -> Access.WRITES;
        };
    }

    private static List<byte[]> onlyKey(RespConnection connection, Request request) {
        byte[] key = request.key();
        return key == null ? List.of() : List.of(connection.database().key(key));
    }
}
