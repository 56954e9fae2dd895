/**
 * Keeps a repository of backups in an S3-compatible bucket.
 *
 * <p>{@link dev.varve.cli.bucket.BucketOptions} opens it. That class, {@code BucketAddress} and
 * {@link dev.varve.cli.bucket.DefaultChains} do not load the AWS SDK, so only a command with {@code s3://} pays for it.
 * {@code S3Clients} configures the SDK, {@code S3Repository} sends the requests, and {@code BucketErrors} explains
 * their failures. An {@code Upload} can be sent again, and a {@code Download} continues after a broken connection.
 */
@NullMarked
package dev.varve.cli.bucket;

import org.jspecify.annotations.NullMarked;
