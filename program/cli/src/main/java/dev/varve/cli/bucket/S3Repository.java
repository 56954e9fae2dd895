package dev.varve.cli.bucket;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.core.sync.ResponseTransformer;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * A repository in a bucket. It uses only the four requests that all stores implement alike: PutObject, GetObject,
 * ListObjectsV2 and DeleteObject. Thread-safe.
 */
final class S3Repository implements Repository {

    /** HttpURLConnection keeps five idle connections to a host. */
    private static final int DELETES_AT_A_TIME = 5;

    private final S3Client client;
    private final BucketAddress address;
    private final BucketErrors errors;
    private final Patience patience;
    private final Path temporary;

    private S3Repository(S3Client client, BucketErrors errors, Patience patience, Path temporary) {
        this.client = client;
        this.address = errors.address();
        this.errors = errors;
        this.patience = patience;
        this.temporary = temporary;
    }

    /** Sends no request to the store. Without an endpoint, the store is Amazon S3. */
    static Repository open(
            BucketAddress address,
            @Nullable URI endpoint,
            Map<String, String> environment,
            DefaultChains chains,
            Patience patience) {
        S3ClientBuilder builder = endpoint == null ? chains.builder() : S3Clients.forEndpoint(endpoint, environment);
        String temporary = environment.getOrDefault("TMPDIR", "");
        return new S3Repository(
                S3Clients.build(builder, environment, patience),
                new BucketErrors(address, endpoint == null ? "Amazon S3" : endpoint.toString()),
                patience,
                Path.of(temporary.isEmpty() ? System.getProperty("java.io.tmpdir") : temporary));
    }

    @Override
    public String location() {
        return address.toString();
    }

    @Override
    public void put(String name, Contents contents) throws IOException {
        put(name, contents, null);
    }

    /** Sends {@code If-None-Match: *}. Stores honor that header, ignore it, or refuse the request. */
    @Override
    public void putIfAbsent(String name, Contents contents) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                put(name, contents, "*");
                return;
            } catch (IOException e) {
                int status = e.getCause() instanceof AwsServiceException answer ? answer.statusCode() : 0;
                if (status == HttpURLConnection.HTTP_PRECON_FAILED) {
                    return;
                } else if (status == HttpURLConnection.HTTP_NOT_IMPLEMENTED
                        || status == HttpURLConnection.HTTP_BAD_REQUEST) {
                    put(name, contents);
                    return;
                } else if (status != HttpURLConnection.HTTP_CONFLICT || attempt == patience.attempts()) {
                    throw e;
                }
            }
            // A conflict means that another request for the object was under way.
            Pause.REAL.sleep(S3Clients.backoff(patience).computeDelay(attempt + 1));
        }
    }

    private void put(String name, Contents contents, @Nullable String ifNoneMatch) throws IOException {
        try (Upload upload = new Upload(temporary)) {
            contents.writeTo(upload);
            PutObjectRequest request = PutObjectRequest.builder()
                    .bucket(address.bucket())
                    .key(address.key(name))
                    .ifNoneMatch(ifNoneMatch)
                    .contentMD5(upload.finish()) // The store checks it. Buckets with Object Lock require it.
                    .overrideConfiguration(
                            call -> call.apiCallAttemptTimeout(patience.uploadTimeout(upload.sizeBytes())))
                    .build();
            RequestBody body =
                    RequestBody.fromContentProvider(upload::open, upload.sizeBytes(), "application/octet-stream");
            send("write", name, () -> client.putObject(request, body));
        }
    }

    @Override
    public InputStream get(String name) throws IOException {
        GetObjectRequest whole = GetObjectRequest.builder()
                .bucket(address.bucket())
                .key(address.key(name))
                .build();
        return new Download(
                address + "/" + name,
                // Without the zero, the SDK aborts a stream that is not read within a minute.
                range -> send(
                        "read",
                        name,
                        () -> client.getObject(
                                whole.toBuilder().range(range).build(),
                                ResponseTransformer.toInputStream(Duration.ZERO))),
                patience);
    }

    @Override
    public List<Listed> list(String folder) throws IOException {
        List<Listed> objects = new ArrayList<>();
        forEachPage(folder, prefix(folder), page -> {
            for (S3Object object : page.contents()) {
                if (!object.key().endsWith("/")) { // Web consoles make such an object for each folder.
                    String name = object.key().substring(address.prefix().length());
                    objects.add(new Listed(name, object.size(), object.lastModified()));
                }
            }
        });
        return objects;
    }

    @Override
    public boolean isListed(String name) throws IOException {
        List<String> keys = new ArrayList<>();
        forEachPage(name, address.key(name), page -> page.contents().forEach(object -> keys.add(object.key())));
        return keys.contains(address.key(name));
    }

    @Override
    public List<String> folders(String folder) throws IOException {
        List<String> names = new ArrayList<>();
        int begin = prefix(folder).length();
        forEachPage(folder, prefix(folder), page -> {
            for (CommonPrefix each : page.commonPrefixes()) {
                names.add(each.prefix().substring(begin, each.prefix().length() - 1));
            }
        });
        return names;
    }

    private String prefix(String folder) {
        return address.key(folder.isEmpty() ? "" : folder + "/");
    }

    /** An incomplete listing must fail: a prune would delete the files of the backups that it does not see. */
    private void forEachPage(String folder, String prefix, Consumer<ListObjectsV2Response> action) throws IOException {
        String token = null;
        do {
            ListObjectsV2Request request = ListObjectsV2Request.builder()
                    .bucket(address.bucket())
                    .prefix(prefix)
                    .delimiter("/")
                    .continuationToken(token)
                    .build();
            ListObjectsV2Response page = send("list", folder, () -> client.listObjectsV2(request));
            String next = page.nextContinuationToken();
            Boolean truncated = page.isTruncated();
            if (truncated == null || (truncated && (next == null || next.isEmpty() || next.equals(token)))) {
                throw errors.explain("list", folder, SdkClientException.create("it is not a valid listing of S3"));
            }
            action.accept(page);
            token = truncated ? next : null;
        } while (token != null);
    }

    @Override
    public void delete(String name) throws IOException {
        try {
            send(
                    "delete",
                    name,
                    () -> client.deleteObject(
                            request -> request.bucket(address.bucket()).key(address.key(name))));
        } catch (NoSuchFileException gone) {
            // Amazon answers 204 for a missing object, and some other stores 404.
        }
    }

    /** Sends single requests: stores disagree about the checksum of DeleteObjects, and some lack that request. */
    @Override
    public void deleteAll(List<String> names) throws IOException {
        Queue<String> left = new ConcurrentLinkedQueue<>(names);
        Callable<Boolean> worker = () -> {
            try {
                for (String name = left.poll(); name != null; name = left.poll()) {
                    delete(name);
                }
                return true;
            } finally {
                left.clear(); // A failure ends the other workers, too.
            }
        };
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Boolean> result : threads.invokeAll(Collections.nCopies(DELETES_AT_A_TIME, worker))) {
                result.get();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("The command was interrupted.");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw new IllegalStateException("unexpected error while deleting objects", e);
        }
    }

    private <T> T send(String action, String name, Supplier<T> request) throws IOException {
        Pause.checkInterrupt();
        try {
            return request.get();
        } catch (SdkException e) {
            throw errors.explain(action, name, e);
        } catch (UncheckedIOException e) {
            throw errors.explain(action, name, SdkClientException.create("I/O error", e));
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
