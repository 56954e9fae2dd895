package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.sharing.Tenant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScriptCacheTest {

    private static final int CAPACITY = 1 << 20;
    private static final Tenant APP = Tenant.user("app");
    private static final Tenant GREEDY = Tenant.user("greedy");

    private final ScriptCache cache = new ScriptCache(CAPACITY);
    private int scripts;

    private Script add(Tenant tenant, int bytes, boolean byLoad) {
        byte[] text = ("--" + scripts++ + "x".repeat(bytes)).getBytes(ISO_8859_1);
        return cache.put(new Script(Script.nameOf(text), text), tenant, byLoad);
    }

    private void flood(Tenant tenant, boolean byLoad) {
        for (int i = 0; i < 300; i++) {
            add(tenant, 10_000, byLoad);
        }
    }

    private boolean has(Script script) {
        return cache.find(script.name()) != null;
    }

    @AfterEach
    void everythingIsCounted() {
        assertThat(cache.usedBytes()).isLessThanOrEqualTo(CAPACITY);
        cache.clear();
        assertThat(cache.usedBytes()).isZero();
        assertThat(cache.size()).isZero();
    }

    @Test
    void aTenantWhoIsAloneFillsTheCacheAndLosesTheLeastRecentlyUsedScripts() {
        Script used = add(APP, 10_000, false);
        Script unused = add(APP, 10_000, false);
        for (int i = 0; i < 300; i++) {
            add(APP, 10_000, false);
            assertThat(cache.use(used.name(), APP)).isNotNull();
        }

        assertThat(has(unused)).isFalse();
        assertThat(cache.usedBytes()).isGreaterThan(CAPACITY - 20_000);
    }

    @ParameterizedTest
    @CsvSource({"true,true", "true,false", "false,true", "false,false"})
    void aFloodLeavesTheScriptOfAnotherUser(boolean appLoads, boolean greedyLoads) {
        Script script = add(APP, 20_000, appLoads);
        flood(GREEDY, greedyLoads);
        add(GREEDY, CAPACITY - 2000, greedyLoads);

        assertThat(has(script)).isTrue();
    }

    @Test
    void scriptsOfEvalGoFirstEvenIfTheirTenantHasLess() {
        Script large = add(APP, 900_000, true);
        flood(GREEDY, false);
        flood(APP, false);

        assertThat(has(large)).isTrue();
    }

    @Test
    void aScriptThatIsLoadedLaterStaysLoaded() {
        Script script = add(APP, 100, false);
        cache.put(script, APP, true);
        cache.put(script, APP, false);
        flood(APP, false);

        assertThat(has(script)).isTrue();
    }

    @Test
    void whoSendsAScriptFirstCannotDropIt() {
        Script script = add(GREEDY, 100, true);
        cache.use(script.name(), APP);
        flood(GREEDY, true);

        assertThat(has(script)).isTrue();
    }

    @Test
    void connectionsThatHaveEndedCountAsOneTenant() {
        Script script = add(Tenant.connection(1), 100_000, true);
        for (int i = 2; i < 300; i++) {
            add(Tenant.connection(i), 10_000, true);
            cache.transfer(Tenant.connection(i), Tenant.ANONYMOUS);
        }

        assertThat(has(script)).isTrue();
    }
}
