package dev.varve.cli.bucket;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.RepositoryContract;
import dev.varve.sequencer.users.Secret;
import dev.varve.testkit.SimulatedEnvironment;
import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.net.URI;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Runs the contract of repositories on a real bucket. The script {@code bucket-contract} compiles and starts it. It
 * calls the tests itself, since the shipped runtime has no JUnit launcher. The first failure ends it.
 */
final class BucketContract extends RepositoryContract {

    private final Repository repository;
    private final boolean encrypted;

    private BucketContract(Repository repository, boolean encrypted) {
        this.repository = repository;
        this.encrypted = encrypted;
    }

    /** @param args the endpoint, and {@code plain} or {@code encrypted} */
    public static void main(String[] args) throws Exception {
        URI endpoint = URI.create(args[0]);
        List<Method> tests = methods(Test.class);
        if (tests.isEmpty()) {
            throw new IllegalStateException("the contract has no tests");
        }
        for (Method test : tests) {
            System.out.println(test.getName());
            BucketAddress address = BucketAddress.parse("s3://backups/" + test.getName());
            try (Repository repository =
                    S3Repository.open(address, endpoint, System.getenv(), DefaultChains.NONE, Patience.USUAL)) {
                new BucketContract(repository, args[1].equals("encrypted")).run(test);
            }
        }
        System.out.println("all " + tests.size() + " tests of the contract pass.");
    }

    private void run(Method test) throws ReflectiveOperationException {
        try {
            test.invoke(this);
        } finally {
            for (Method after : methods(AfterEach.class)) {
                after.invoke(this);
            }
        }
    }

    private static List<Method> methods(Class<? extends Annotation> annotation) {
        List<Method> methods = Arrays.stream(RepositoryContract.class.getDeclaredMethods())
                .filter(method -> method.isAnnotationPresent(annotation))
                .sorted(Comparator.comparing(Method::getName))
                .toList();
        methods.forEach(method -> method.setAccessible(true));
        return methods;
    }

    @Override
    protected Repository newRepository(SimulatedEnvironment machine) {
        return repository;
    }

    @Override
    protected @Nullable ObjectCipher cipher() {
        Random random = new Random(1);
        return encrypted ? Objects.requireNonNull(EncryptionKey.parse(Secret.generate(random), random)) : null;
    }
}
