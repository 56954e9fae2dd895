package dev.varve.service;

/**
 * Which page of a collection is read.
 *
 * @param position the {@link ItemsReader.Page#next} of the page before; empty for the first page
 * @param descending true to begin with the last item
 * @param groups true for the consumer groups of a stream in place of its entries
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record ItemsQuery(byte[] key, byte[] position, long limit, boolean descending, boolean groups) {}
