package dev.varve.backup.encryption;

import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.RepositoryContract;
import dev.varve.sequencer.users.Secret;
import dev.varve.testkit.SimulatedEnvironment;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;

/** Runs the contract on an encrypted directory, with few repetitions. */
@Tag("proof")
class EncryptedContractTest extends RepositoryContract {

    @Override
    protected Repository newRepository(SimulatedEnvironment machine) {
        return new DirectoryRepository(machine.environment(), Path.of("/encrypted"));
    }

    @Override
    protected ObjectCipher cipher() {
        Random random = new Random(1);
        return Objects.requireNonNull(EncryptionKey.parse(Secret.generate(random), random));
    }

    @Override
    protected int repetitions(int all) {
        return Math.min(all, 20);
    }
}
