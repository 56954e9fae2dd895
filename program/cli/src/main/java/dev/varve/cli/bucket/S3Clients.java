package dev.varve.cli.bucket;

import dev.varve.cli.CredentialFile;
import dev.varve.cli.Paths;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.retries.api.RetryStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;

/** Configures the client of the AWS SDK. */
final class S3Clients {

    private static final String CA_BUNDLE = "AWS_CA_BUNDLE";
    private static final Pattern REGION = Pattern.compile("[A-Za-z0-9][A-Za-z0-9-]{0,62}");

    private S3Clients() {}

    /** Returns a builder for Amazon S3. Only {@link DefaultChains} calls this. */
    static S3ClientBuilder forAmazon() {
        Region region;
        try {
            region = new DefaultAwsRegionProviderChain().getRegion();
        } catch (SdkClientException none) {
            region = Region.US_EAST_1; // If that is wrong, the answer names the bucket's region.
        }
        return S3Client.builder()
                .region(region)
                .credentialsProvider(DefaultCredentialsProvider.builder().build());
    }

    /** Returns a builder for another store. It uses no file of the home directory, and no metadata service. */
    static S3ClientBuilder forEndpoint(URI endpoint, Map<String, String> environment) {
        String id = variable(environment, "AWS_ACCESS_KEY_ID");
        String secret = variable(environment, "AWS_SECRET_ACCESS_KEY");
        String token = variable(environment, "AWS_SESSION_TOKEN");
        if (id.isEmpty() || secret.isEmpty()) {
            throw new Usage("The store " + endpoint
                    + " needs keys. Set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.");
        }
        ProfileFile noProfiles = ProfileFile.aggregator().build();
        return S3Client.builder()
                .endpointOverride(endpoint)
                .forcePathStyle(true)
                .region(region(environment))
                .credentialsProvider(StaticCredentialsProvider.create(
                        token.isEmpty()
                                ? AwsBasicCredentials.create(id, secret)
                                : AwsSessionCredentials.create(id, secret, token)))
                .defaultsMode(DefaultsMode.STANDARD) // The mode 'auto' would ask the metadata service.
                .dualstackEnabled(false)
                .fipsEnabled(false)
                .overrideConfiguration(settings -> settings.defaultProfileFile(noProfiles));
    }

    private static Region region(Map<String, String> environment) {
        for (String name : new String[] {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
            String region = variable(environment, name);
            if (REGION.matcher(region).matches()) {
                return Region.of(region);
            } else if (!region.isEmpty()) {
                throw new Usage(name + " is '" + region + "', but must be a name such as us-east-1.");
            }
        }
        return Region.US_EAST_1;
    }

    /** A variable that was filled from a file often ends in a line break. */
    private static String variable(Map<String, String> environment, String name) {
        return environment.getOrDefault(name, "").strip();
    }

    /** Adds the settings that all stores get. */
    static S3Client build(S3ClientBuilder builder, Map<String, String> environment, Patience patience) {
        SSLSocketFactory tls = tls(environment);
        return builder.httpClient(UrlConnectionHttpClient.create(url -> connection(url, tls, patience)))
                // Other stores refuse Amazon's newer checksums, and uploads in signed chunks.
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                // After 'Expect: 100-continue', HttpURLConnection drops the text of a refusal.
                .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false).expectContinueEnabled(false))
                .overrideConfiguration(builder.overrideConfiguration().toBuilder()
                        .retryStrategy(retries(patience))
                        .build())
                .build();
    }

    private static RetryStrategy retries(Patience patience) {
        BackoffStrategy backoff = backoff(patience);
        return AwsRetryStrategy.standardRetryStrategy().toBuilder()
                .maxAttempts(patience.attempts())
                // By itself the SDK does not retry a listing whose connection breaks while it is parsed.
                .retryOnRootCauseInstanceOf(IOException.class)
                .backoffStrategy(backoff)
                .throttlingBackoffStrategy(backoff)
                .circuitBreakerEnabled(false) // It would end all retries of a long backup to a flaky store.
                .build();
    }

    /** The waits between the attempts of a request. */
    static BackoffStrategy backoff(Patience patience) {
        return BackoffStrategy.exponentialDelayHalfJitter(patience.firstDelay(), patience.lastDelay());
    }

    private static HttpURLConnection connection(URI url, @Nullable SSLSocketFactory tls, Patience patience) {
        try {
            HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
            int timeoutMillis = Math.toIntExact(patience.timeout().toMillis());
            connection.setConnectTimeout(timeoutMillis);
            connection.setReadTimeout(timeoutMillis);
            if (tls != null && connection instanceof HttpsURLConnection secure) {
                secure.setSSLSocketFactory(tls);
            }
            return connection;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns null for the authorities of the JDK. */
    private static @Nullable SSLSocketFactory tls(Map<String, String> environment) {
        String name = variable(environment, CA_BUNDLE);
        if (name.isEmpty()) {
            return null;
        }
        Path file = new Paths(environment).convert(name);
        CredentialFile.text(CA_BUNDLE, file); // Its errors name the variable.
        try {
            return Objects.requireNonNull(
                            ClientOptions.defaults().withTlsCa(file).tls())
                    .getSocketFactory();
        } catch (IOException e) {
            throw new Usage(CA_BUNDLE + ": " + e.getMessage() + ".");
        }
    }
}
