package dev.varve.cli.bucket;

import software.amazon.awssdk.services.s3.S3ClientBuilder;

/**
 * Gives access to Amazon S3 by the SDK's default chains. They read files in the home directory, and ask the metadata
 * service of the machine. Only the console of the real process has them, so a command in a test cannot reach them.
 */
public enum DefaultChains {
    /** The chains of the SDK. */
    SYSTEM,

    /** Fails when it is used. */
    NONE;

    /** Returns a builder that has credentials and a region. */
    S3ClientBuilder builder() {
        if (this == NONE) {
            throw new IllegalStateException("this console must not use the default chains of the AWS SDK");
        }
        return S3Clients.forAmazon();
    }
}
