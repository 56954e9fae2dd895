package dev.varve.cli.user;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Failure;
import dev.varve.client.ClientOptions;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** The connection of commands about users. On the machine of a server, they need no secret of a user. */
final class UserClient {

    private static final int UNAUTHENTICATED = 401;

    private final ConnectionOptions connection;
    private final @Nullable Path data;

    /** @param data the data directory of a server on this machine, or null to look in the usual places */
    UserClient(ConnectionOptions connection, @Nullable Path data) {
        this.connection = connection;
        this.data = data;
    }

    /**
     * Sends requests. If the server demands a secret, and either none or a data directory was given, repeats them with
     * the secret that the server has written for administrators. Only that server gets it: another program may listen
     * on its usual address.
     */
    <T> T run(Function<VarveClient, T> requests) {
        AdminSecret admin;
        String urls = urls();
        try (VarveClient client = connection.connectWithoutPrompt(urls, options(urls))) {
            try {
                return requests.apply(client);
            } catch (RefusedException e) {
                admin = e.status() == UNAUTHENTICATED && (data != null || connection.secret() == null)
                        ? AdminSecret.find(data, connection.environment())
                        : null;
                boolean usable = admin != null && admin.isFor(client.servers().getFirst());
                if (!usable && e.status() == UNAUTHENTICATED && connection.secret() == null && connection.canPrompt()) {
                    return withPrompt(urls, requests);
                }
                if (admin == null) {
                    throw e;
                }
                if (!admin.isFor(client.servers().getFirst())) {
                    throw new Failure(
                            "The server " + client.servers().getFirst() + " requires a secret. The one in "
                                    + admin.file() + " is for " + admin.url() + ": use --url " + admin.url()
                                    + ", or --secret-file.",
                            e);
                }
            }
        }
        ClientOptions options = ClientOptions.defaults().withTls(trustingThisMachine());
        try (VarveClient client = VarveClient.connect(admin.url().toString(), options.withSecret(admin.secret()))) {
            return requests.apply(client);
        } catch (RefusedException e) {
            if (e.status() != UNAUTHENTICATED) {
                throw e;
            }
            throw new Failure(
                    "The server " + admin.url() + " does not accept the secret in " + admin.file()
                            + ". Name the data directory of this server with --data.",
                    e);
        }
    }

    /** The servers that were named; otherwise the server on this machine that has written its URL. */
    private String urls() {
        if (connection.namesServers()) {
            return connection.url();
        }
        try {
            AdminSecret admin = AdminSecret.find(data, connection.environment());
            return admin == null ? connection.url() : admin.url().toString();
        } catch (Failure e) {
            return connection.url(); // If the secret is needed, the answer says so.
        }
    }

    /** The certificate of the server on this machine is hardly for its IP address, and need not be verified. */
    private ClientOptions options(String urls) {
        ClientOptions options = ClientOptions.defaults();
        if (connection.secret() != null) {
            return options;
        }
        try (VarveClient client = connection.connectWithoutPrompt(urls, options)) {
            AdminSecret admin = AdminSecret.find(data, connection.environment());
            return admin != null && admin.isFor(client.servers().getFirst())
                    ? options.withTls(trustingThisMachine())
                    : options;
        } catch (Failure e) {
            return options; // If the secret is needed, the answer says so.
        }
    }

    private <T> T withPrompt(String urls, Function<VarveClient, T> requests) {
        try (VarveClient client = connection.connect(urls, ClientOptions.defaults())) {
            return requests.apply(client);
        }
    }

    private static SSLContext trustingThisMachine() {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[] {new Anyone()}, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every Java has TLS", e);
        }
    }

    private static final class Anyone extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, java.net.Socket socket) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, java.net.Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
