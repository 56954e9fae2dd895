package dev.varve.cli.backup;

import dev.varve.backupserver.RestoreEvent;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;

/** Records a finished restore as an event. A failure is only a warning. */
final class RestoreEvents {

    private static final String WARNING = "Warning: 'varve events' will not show this restore. ";

    private RestoreEvents() {}

    static void ofStore(Console console, Environment environment, Path directory, Instant moment) {
        try {
            RestoreEvent.write(environment, directory, moment);
        } catch (IOException e) {
            console.say(WARNING + ErrorMessage.of(e));
        }
    }

    static void ofKeys(Console console, VarveClient client, byte[] prefix, Instant moment) {
        RequestTarget target = new RequestTarget(Routes.RESTORES)
                .with(QueryParameters.TO, moment.toString())
                .with(QueryParameters.PREFIX, prefix);
        try {
            var _ = ToolClient.of(client).document("POST", target.text(), null, null);
        } catch (VarveException e) {
            console.say(WARNING + ErrorMessage.of(e));
        }
    }
}
