package dev.varve.service;

import dev.varve.commands.operations.Result;
import java.util.List;

/** Receives the results of operations that only read. */
public interface ResultsReader extends ReadRequest {

    /** The operations were applied as of one revision. Called on the thread of the request. */
    void results(List<Result> results);
}
