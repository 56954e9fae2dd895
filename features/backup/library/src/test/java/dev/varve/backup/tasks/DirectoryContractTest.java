package dev.varve.backup.tasks;

import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.testkit.SimulatedEnvironment;

/** Runs the contract on a directory of a simulated disk. */
class DirectoryContractTest extends RepositoryContract {

    @Override
    protected Repository newRepository(SimulatedEnvironment machine) {
        return new DirectoryRepository(machine.environment(), Scene.REPOSITORY);
    }
}
