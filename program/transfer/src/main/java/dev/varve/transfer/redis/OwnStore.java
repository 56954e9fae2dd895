package dev.varve.transfer.redis;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.RespStatus;
import dev.varve.protocol.Routes;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;

/**
 * The store that a command reaches over HTTP. The other end of a copy must not be one of its Redis ports. Each node
 * shows the incarnation of its store in {@code INFO}, so the address that leads there does not matter.
 *
 * @param url names the store in messages
 */
public record OwnStore(VarveClient client, String url, Outage outage) {

    private static final int OK = 200;
    private static final int SERVER_ERRORS = 500;

    /** Throws a {@link TransferException} if the server is this store, or may be. Only for a Varve does it ask. */
    public void requireOtherThan(RedisInfo server) {
        String incarnation = server.fields().get(RespStatus.INFO_FIELD);
        if (incarnation == null && server.number("loading") == 1) { // A Varve shows no incarnation then.
            throw new TransferException(server.address() + " is still loading its data. Repeat the command later.");
        } else if (incarnation != null && incarnation.equals(incarnation())) {
            throw new TransferException(server.address() + " is a Redis port of the store at " + url
                    + ", so the command would copy that store onto itself. Nothing was changed. Name another server.");
        }
    }

    private String incarnation() {
        while (true) {
            try {
                ToolClient.Page page = ToolClient.of(client).page(Routes.RESP);
                if (page.status() == OK) {
                    outage.answered();
                    return RespStatus.parse(page.text()).incarnation();
                }
                String trouble = url + " does not tell which store it has: the status of " + Routes.RESP + " is "
                        + page.status() + ".";
                if (page.status() < SERVER_ERRORS || !outage.pause(trouble)) {
                    throw new TransferException(
                            trouble + " The other server may be the same store, so nothing was copied.");
                }
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }
}
