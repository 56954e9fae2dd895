package dev.varve.cli.bucket;

import dev.varve.cli.Usage;
import java.util.Arrays;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The place of a repository, {@code s3://BUCKET/PREFIX}.
 *
 * @param prefix begins the key of every object; empty, or with a slash at its end
 */
record BucketAddress(String bucket, String prefix) {

    static final String SCHEME = "s3://";

    /** Wider than Amazon's rule for new buckets: old buckets and other stores allow more. */
    private static final Pattern BUCKET = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{2,254}");

    /** Stores and proxies normalize paths with these parts. */
    private static final Set<String> AMBIGUOUS_PARTS = Set.of("", ".", "..");

    /** Parses a location that begins with {@link #SCHEME}. */
    static BucketAddress parse(String location) {
        String[] parts = location.substring(SCHEME.length()).split("/", 2);
        if (!BUCKET.matcher(parts[0]).matches()) {
            // The location is not repeated, since it may contain a secret key.
            throw new Usage("The repository does not begin with a valid bucket name. Write s3://BUCKET/PREFIX. Give the"
                    + " host with --s3-endpoint, and the keys with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.");
        }
        String path = parts.length == 1 ? "" : parts[1].replaceFirst("/$", "");
        if (!path.isEmpty() && Arrays.stream(path.split("/", -1)).anyMatch(AMBIGUOUS_PARTS::contains)) {
            throw new Usage("The prefix of " + location + " has two slashes in a row, '.' or '..'. Remove them.");
        }
        return new BucketAddress(parts[0], path.isEmpty() ? "" : path + "/");
    }

    /** Returns the key of an object of the repository. */
    String key(String name) {
        return prefix + name;
    }

    @Override
    public String toString() {
        return (SCHEME + bucket + "/" + prefix).replaceFirst("/$", "");
    }
}
