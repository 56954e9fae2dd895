package dev.varve.redis.script;

import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The cache of scripts as the other nodes of a cluster see it. It offers them only scripts that are loaded and known to
 * compile.
 *
 * <p>Each {@code SCRIPT FLUSH} begins a new <em>generation</em>. A cache that learns of a later generation empties
 * itself, and takes no script of an earlier one. So a node that has missed a flush cannot bring scripts back.
 * Thread-safe.
 */
public final class SharedScripts {

    /**
     * A script that a node has.
     *
     * @param loader a user who has sent it by {@code SCRIPT LOAD}; null if there is none
     */
    public record Offer(
            String name, int textBytes, @Nullable String loader) {}

    private final ScriptCache cache;

    /** Guarded by this. */
    private long generation;

    SharedScripts(ScriptCache cache) {
        this.cache = cache;
    }

    public synchronized long generation() {
        return generation;
    }

    /** Empties the cache, and begins the next generation. */
    public synchronized void flush() {
        follow(generation + 1);
    }

    /** Empties the cache if another node has a later generation. Returns the generation before that. */
    public synchronized long follow(long ofOther) {
        long before = generation;
        if (ofOther > before) {
            generation = ofOther;
            cache.clear();
        }
        return before;
    }

    /** Returns the offers of those of the named scripts that this node has. */
    public List<Offer> offers(List<String> names) {
        return names.stream().map(cache::offer).filter(Objects::nonNull).toList();
    }

    /** Returns the offers of all scripts of {@code SCRIPT LOAD}. */
    public List<Offer> loaded() {
        return offers(cache.names()).stream()
                .filter(offer -> offer.loader() != null)
                .toList();
    }

    /** Returns the text of a script, or null. Nobody may modify the array. */
    public byte @Nullable [] text(String name) {
        Script script = cache.find(name);
        return script == null ? null : script.text();
    }

    /** Returns whether a script fits into an empty cache. */
    public boolean canHold(Offer offer) {
        return Script.sizeBytes(offer.textBytes) <= cache.capacityBytes();
    }

    /** Returns whether a script fits without displacing another one. */
    public boolean hasRoomFor(Offer offer) {
        return cache.hasRoomFor(Script.sizeBytes(offer.textBytes));
    }

    /**
     * Adds the script of another node's offer, unless a flush has passed that.
     *
     * @param caller is charged for a script that nobody has sent by {@code SCRIPT LOAD}
     */
    public void add(Offer offer, byte[] text, long ofOffer, Tenant caller) {
        Script script = new Script(Script.nameOf(text), text);
        synchronized (this) {
            if (ofOffer == generation) {
                add(script, offer.loader == null ? caller : Tenant.user(offer.loader), offer.loader != null);
            }
        }
    }

    /** Loads the scripts of a client again, which a late flush may have dropped. Returns their offers. */
    public List<Offer> keep(List<Script> scripts, Tenant loader) {
        List<Script> shared = scripts.stream().filter(Script::isShared).toList();
        shared.forEach(script -> add(script, loader, true));
        return shared.stream()
                .map(script -> new Offer(script.name(), script.text().length, loader.user()))
                .toList();
    }

    private void add(Script script, Tenant tenant, boolean byLoad) {
        Script cached = cache.put(script, tenant, byLoad);
        cached.markValid();
        cached.markLoaded();
    }
}
