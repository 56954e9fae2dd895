package dev.varve.redis;

/**
 * A message that a client publishes. Nobody may modify the arrays.
 *
 * @param scope {@linkplain dev.varve.sequencer.users.ChannelRights#scope who receives it}
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Publication(byte[] channel, byte[] message, boolean sharded, int scope) {}
