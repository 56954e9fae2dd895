package dev.varve.redis.script;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * The scripts that a node knows by their names. Each user who sends or calls a script has a <em>claim</em> on it, and a
 * script stays while it has a claim. So nobody can drop a script of another user by sending the same text.
 *
 * <p>A full cache drops the least recently used claim of the tenant who has the most. Claims by {@code EVAL} go before
 * those by {@code SCRIPT LOAD}, but keep a small part of the cache, because some clients use nothing else. Thread-safe.
 */
final class ScriptCache {

    /** The scripts of {@code EVAL} keep the cache's size divided by this. */
    private static final int EVALUATED_PART = 16;

    private static final int CLAIM_BYTES = 128;

    private static final class Entry {
        final Script script;
        final List<Claim> claims = new ArrayList<>(1);

        /** The size at which the script is counted. */
        long bytes;

        Entry(Script script) {
            this.script = script;
            this.bytes = script.sizeBytes();
        }
    }

    private static final class Claim {
        final Entry entry;
        final Tenant tenant;
        final Claims kind;

        Claim(Entry entry, Tenant tenant, Claims kind) {
            this.entry = entry;
            this.tenant = tenant;
            this.kind = kind;
        }
    }

    /** The claims of one kind. Each is charged with the whole size of its script. */
    private static final class Claims {
        final FairBudget charges = new FairBudget(Long.MAX_VALUE, 0);

        /** The least recently used one is the first. No set is empty. */
        final Map<Tenant, SequencedSet<Claim>> byTenant = new HashMap<>();

        SequencedSet<Claim> of(Tenant tenant) {
            return Objects.requireNonNull(byTenant.get(tenant));
        }

        Tenant heaviest() {
            return Objects.requireNonNull(charges.heaviest());
        }
    }

    private final long capacityBytes;
    private final Map<String, Entry> entries = new HashMap<>();
    private final Claims evaluated = new Claims();
    private final Claims loaded = new Claims();
    private long usedBytes;

    ScriptCache(long capacityBytes) {
        this.capacityBytes = capacityBytes;
    }

    long capacityBytes() {
        return capacityBytes;
    }

    synchronized long usedBytes() {
        return usedBytes;
    }

    synchronized int size() {
        return entries.size();
    }

    /** Returns a script, or null. This does not count as a use. */
    synchronized @Nullable Script find(String name) {
        Entry entry = entries.get(name);
        return entry == null ? null : entry.script;
    }

    synchronized List<String> names() {
        return List.copyOf(entries.keySet());
    }

    synchronized boolean hasRoomFor(long scriptBytes) {
        return usedBytes + scriptBytes + CLAIM_BYTES <= capacityBytes;
    }

    /** Describes a script for other nodes, or returns null if they may not copy it. This does not count as a use. */
    synchronized SharedScripts.@Nullable Offer offer(String name) {
        Entry entry = entries.get(name);
        if (entry == null || !entry.script.isShared()) {
            return null;
        }
        String loader = entry.claims.stream()
                .filter(claim -> claim.kind.equals(loaded))
                .map(claim -> claim.tenant.user())
                .findFirst()
                .orElse(null);
        return new SharedScripts.Offer(name, entry.script.text().length, loader);
    }

    /** Returns a script that a tenant calls, or null. */
    synchronized @Nullable Script use(String name, Tenant tenant) {
        Entry entry = entries.get(name);
        if (entry == null) {
            return null;
        }
        claim(entry, tenant, evaluated);
        return entry.script;
    }

    /**
     * Adds a script that a tenant sends. It may be dropped at once.
     *
     * @param byLoad whether the command is {@code SCRIPT LOAD}
     * @return the script of this name that the cache had before, or else the given one
     */
    synchronized Script put(Script script, Tenant tenant, boolean byLoad) {
        Entry entry = entries.get(script.name());
        if (entry == null) {
            entry = new Entry(script);
            entries.put(script.name(), entry);
            usedBytes += entry.bytes;
        }
        claim(entry, tenant, byLoad ? loaded : evaluated);
        return entry.script;
    }

    /** Counts a script again after it was compiled. One that was flushed or dropped meanwhile stays out. */
    synchronized void recount(Script script) {
        Entry entry = entries.get(script.name());
        if (entry == null || !entry.script.equals(script)) {
            script.dropCode();
            return;
        }
        long bytes = script.sizeBytes();
        for (Claim claim : entry.claims) {
            claim.kind.charges.charge(claim.tenant, bytes);
            claim.kind.charges.release(claim.tenant, entry.bytes);
        }
        usedBytes += bytes - entry.bytes;
        entry.bytes = bytes;
        shrink();
    }

    /** Passes the claims of a tenant on to another one. */
    synchronized void transfer(Tenant from, Tenant to) {
        for (Claims kind : List.of(evaluated, loaded)) {
            while (kind.byTenant.containsKey(from)) {
                Claim claim = kind.of(from).getFirst();
                Claim present = claimOf(claim.entry, to);
                if (present == null) {
                    add(claim.entry, to, kind);
                }
                drop(claim);
            }
        }
    }

    synchronized void remove(String name) {
        Entry entry = entries.get(name);
        while (entry != null && !entry.claims.isEmpty()) {
            drop(entry.claims.getLast());
        }
    }

    synchronized void clear() {
        names().forEach(this::remove);
    }

    @SuppressWarnings("ReferenceEquality") // There are two kinds.
    private void claim(Entry entry, Tenant tenant, Claims kind) {
        // Thousands of connections may call the same scripts. Without users, they all renew the first claim.
        Claim present =
                tenant.connection() != 0 && !entry.claims.isEmpty() ? entry.claims.getFirst() : claimOf(entry, tenant);
        if (present != null && (kind == evaluated || present.kind == loaded)) {
            present.kind.of(present.tenant).addLast(present);
            return;
        }
        add(entry, tenant, kind);
        if (present != null) {
            drop(present);
        }
        shrink();
    }

    private static @Nullable Claim claimOf(Entry entry, Tenant tenant) {
        for (int i = 0; i < entry.claims.size(); i++) {
            if (entry.claims.get(i).tenant.equals(tenant)) {
                return entry.claims.get(i);
            }
        }
        return null;
    }

    private void shrink() {
        while (usedBytes > capacityBytes) {
            boolean evaluatedGo =
                    loaded.byTenant.isEmpty() || evaluated.charges.used() > capacityBytes / EVALUATED_PART;
            Tenant tenant = (evaluatedGo ? evaluated : loaded).heaviest();
            Claims kind = evaluated.byTenant.containsKey(tenant) ? evaluated : loaded;
            drop(kind.of(tenant).getFirst());
        }
    }

    private void add(Entry entry, Tenant tenant, Claims kind) {
        Claim claim = new Claim(entry, tenant, kind);
        entry.claims.add(claim);
        kind.byTenant.computeIfAbsent(tenant, _ -> new LinkedHashSet<>()).add(claim);
        kind.charges.charge(tenant, entry.bytes);
        usedBytes += CLAIM_BYTES;
    }

    private void drop(Claim claim) {
        Entry entry = claim.entry;
        SequencedSet<Claim> own = claim.kind.of(claim.tenant);
        own.remove(claim);
        if (own.isEmpty()) {
            claim.kind.byTenant.remove(claim.tenant);
        }
        claim.kind.charges.release(claim.tenant, entry.bytes);
        usedBytes -= CLAIM_BYTES;
        entry.claims.remove(claim);
        if (entry.claims.isEmpty()) {
            entries.remove(entry.script.name());
            usedBytes -= entry.bytes;
            entry.script.dropCode();
        }
    }
}
