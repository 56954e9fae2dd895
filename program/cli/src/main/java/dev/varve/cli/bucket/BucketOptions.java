package dev.varve.cli.bucket;

import dev.varve.backup.repository.Repository;
import dev.varve.cli.Console;
import dev.varve.cli.Usage;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of a repository in a bucket. */
public final class BucketOptions {

    private static final String OPTION = "--s3-endpoint";
    private static final String VARIABLE = "VARVE_S3_ENDPOINT";
    private static final int PORT_MAX = 65_535;

    @Option(
            names = OPTION,
            paramLabel = "URL",
            description = "URL of an S3-compatible store. Keys and region then come only from the variables"
                    + " AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and AWS_REGION. Default: the"
                    + " environment variable " + VARIABLE + ", or Amazon S3.")
    private @Nullable String endpoint;

    /**
     * Returns the repository in a bucket, or null if the location does not name a bucket. Sends no request.
     *
     * @throws Usage if the location, the endpoint or a variable is wrong
     */
    public @Nullable Repository open(String location, Console console) {
        if (!location.regionMatches(true, 0, BucketAddress.SCHEME, 0, BucketAddress.SCHEME.length())) {
            if (endpoint != null) {
                throw new Usage(OPTION + " is given, but the repository " + location
                        + " is a directory. For a bucket, write s3://BUCKET/PREFIX.");
            }
            return null;
        }
        BucketAddress address = BucketAddress.parse(location);
        return S3Repository.open(address, url(console), console.environment(), console.defaultChains(), Patience.USUAL);
    }

    /** Returns the host of the store that has the buckets, with its port. */
    public String host(Console console) {
        URI url = url(console);
        return url == null ? "s3.amazonaws.com" : url.getAuthority().toLowerCase(Locale.ROOT);
    }

    private @Nullable URI url(Console console) {
        String named = console.environment().getOrDefault(VARIABLE, "");
        return endpoint != null ? url(OPTION, endpoint) : named.isEmpty() ? null : url(VARIABLE, named);
    }

    private static URI url(String source, String text) {
        if (text.contains("@")) {
            throw new Usage(source + " must not contain keys. Use AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.");
        }
        try {
            URI url = new URI(text.strip());
            boolean isHttp = "http".equals(url.getScheme()) || "https".equals(url.getScheme());
            if (isHttp && url.getHost() != null && url.getPort() <= PORT_MAX && url.getQuery() == null) {
                return url;
            }
        } catch (URISyntaxException e) {
            // The message below shows the right form.
        }
        throw new Usage(source + " is '" + text + "', but must be a URL such as https://s3.example.com.");
    }
}
