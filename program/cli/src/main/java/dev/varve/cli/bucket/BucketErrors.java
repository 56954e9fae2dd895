package dev.varve.cli.bucket;

import dev.varve.backup.format.BackupException;
import dev.varve.cli.Printable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.security.cert.CertificateException;
import java.util.Objects;
import java.util.regex.Pattern;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.exception.SdkException;

/**
 * Turns the failures of the SDK into messages with cause and remedy. A refusal becomes a {@link BackupException}. An
 * outage becomes a plain {@link IOException}, after which a command may try again.
 *
 * @param store names the store, such as "Amazon S3"
 */
record BucketErrors(BucketAddress address, String store) {

    private static final int FORBIDDEN = 403;
    private static final int REQUEST_TIMEOUT = 408;
    private static final int SERVER_ERROR = 500;
    private static final int INSUFFICIENT_STORAGE = 507;

    /** Matches the codes with which stores say that they are full. */
    private static final Pattern FULL = Pattern.compile("QuotaExceeded|StorageFull");

    /**
     * Explains a failure that is left after all retries.
     *
     * @param action a verb, such as "read"
     * @param name the object or folder in the repository
     */
    IOException explain(String action, String name, SdkException failure) {
        if (Thread.currentThread().isInterrupted()) {
            return new InterruptedIOException("The command was interrupted.");
        }
        String begin = "Cannot " + action + " " + address + "/" + name + ": ";
        if (failure instanceof AwsServiceException answer) {
            return ofAnswer(begin, name, answer);
        } else if (String.valueOf(failure.getMessage()).startsWith("Unable to load credentials")) {
            return new IOException(
                    begin + "no AWS credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or"
                            + " AWS_PROFILE, or give this machine a role. " + failure.getMessage(),
                    failure);
        }
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException) {
                return new BackupException(
                        begin + "the certificate of " + store + " is not trusted (" + reason(cause)
                                + "). For an authority of your own, set AWS_CA_BUNDLE to its PEM file.",
                        failure);
            }
        }
        return new IOException(
                begin + store + " gave no complete answer (" + reason(failure)
                        + "). Check the network and --s3-endpoint.",
                failure);
    }

    private IOException ofAnswer(String begin, String name, AwsServiceException answer) {
        AwsErrorDetails details = answer.awsErrorDetails();
        String code = printable(Objects.requireNonNullElse(details.errorCode(), ""));
        String text = printable(Objects.requireNonNullElse(details.errorMessage(), ""))
                .replaceFirst("\\.$", "");
        int status = answer.statusCode();
        if (code.equals("NoSuchKey")) {
            return new NoSuchFileException(address + "/" + name);
        }
        String message = begin + store + " answered " + (status + " " + code).strip()
                + (text.isEmpty() ? "" : " (" + text + ")") + ". ";
        if (status == INSUFFICIENT_STORAGE || FULL.matcher(code).find()) {
            return new IOException(message + "The bucket is full. Raise its quota, or prune the repository.", answer);
        }
        if (status >= SERVER_ERROR
                || status == REQUEST_TIMEOUT
                || answer.isThrottlingException()
                || code.equals("RequestTimeout")) {
            return new IOException(message + "Try again later.", answer);
        }
        String region = details.sdkHttpResponse()
                .firstMatchingHeader("x-amz-bucket-region")
                .map(BucketErrors::printable)
                .orElse("the region of the bucket");
        String remedy = switch (code) {
            case "NoSuchBucket" -> "Create the bucket " + address.bucket() + ", or correct its name.";
            case "InvalidAccessKeyId", "SignatureDoesNotMatch" -> "Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";
            case "ExpiredToken", "InvalidToken" -> "Renew AWS_SESSION_TOKEN and its keys.";
            case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException" ->
                "Set AWS_REGION to " + region + ".";
            case "RequestTimeTooSkewed" -> "Correct the clock of this machine.";
            case "InvalidObjectState" -> "Restore the object from its archive storage class first.";
            default ->
                status == FORBIDDEN
                        ? "Check the keys, and that they may list the bucket, and get, put and delete its objects."
                        : code.isEmpty()
                                ? "This is not an answer of S3. Check --s3-endpoint."
                                : "Check the settings of the bucket.";
        };
        return new BackupException(message + remedy, answer);
    }

    /** Returns the words of the innermost cause. */
    static String reason(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        if (cause instanceof UnknownHostException) {
            return "unknown host " + cause.getMessage();
        }
        return printable(
                Objects.requireNonNullElse(cause.getMessage(), cause.getClass().getSimpleName()));
    }

    /** Escapes the control characters in a text that the store may have chosen. */
    private static String printable(String text) {
        return Printable.of(text.getBytes(StandardCharsets.UTF_8));
    }
}
