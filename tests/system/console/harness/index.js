// What test files import. Tests run one after the other, and share one server and one cluster, which start on first use
// and are emptied before each test.
//
//   test.both('shows a key', async ({ server, open }) => {
//     await server.put('app/city', 'Turku');
//     const page = await open('#/keys?prefix=app/');
//     await page.getByRole('link', { name: 'city' }).click();
//   });
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test as nodeTest } from 'node:test';
import { closeBrowser, openTab } from './browser.js';
import { startCluster, startServer, startShardedCluster } from './servers.js';

export { assertAccessible } from './accessibility.js';
export { logIn } from './browser.js';
export { escaped } from './clients.js';
export { ADMIN, startServer } from './servers.js';
export { eventually } from './waiting.js';

const TEST_MS = 600_000;
const LOG_LINES = 15;

const tests = [];

/** Adds a test on a single server without users. */
export const test = (name, body) => tests.push({ name, body, start: startServer });

/** Adds a test on three nodes with users and TLS. */
test.cluster = (name, body) => tests.push({ name: `${name} (three nodes)`, body, start: startCluster });

/** Adds a test on four nodes with shards. Splits and moves outlast it. */
test.sharded = (name, body) => tests.push({ name: `${name} (shards)`, body, start: startShardedCluster });

/** Adds a test on the single server, and on the three nodes. */
test.both = (name, body) => {
  test(name, body);
  test.cluster(name, body);
};

/** Runs the tests whose name matches. The server ends before the cluster starts, so they do not compete. */
export async function runTests(only, screenshots) {
  const chosen = tests.filter(({ name }) => only.test(name));
  assert.ok(chosen.length > 0, `No test matches ${only}`);
  let current;
  const stop = () => current?.server.then((server) => server.stop(), () => {});
  const ordered = [startServer, startCluster, startShardedCluster]
    .flatMap((start) => chosen.filter((each) => each.start === start));
  // node:test takes no further test once all of its tests have ended, so all are added at once.
  await Promise.all(ordered.map(({ name, body, start }) => nodeTest(name, { timeout: TEST_MS }, async () => {
    if (current?.start !== start) {
      await stop();
      current = { start, server: start() };
    }
    await runTest(body, await current.server, screenshots && join(screenshots, name.replace(/\W+/g, '-')));
  })));
  await stop();
  await closeBrowser();
}

async function runTest(body, server, screenshot) {
  const pages = [];
  const faults = [];
  const endings = [];

  /** Opens a view as the administrator. With `secret: null` nobody logs in. */
  async function open(view = '', { node = server.nodes[0], secret = server.secret, ...options } = {}) {
    pages.push(await openTab(node.url, view, faults, { secret, ...options }));
    return pages.at(-1);
  }

  await server.reset();
  try {
    await body({ server, open, faults, atEnd: (ending) => endings.push(ending) });
    assert.deepEqual(faults, []);
  } catch (error) {
    console.log(await describe(server, pages, faults, screenshot));
    throw error;
  } finally {
    for (const page of pages) await page.context().close();
    for (const ending of endings) await ending();
  }
}

/** What the pages show and the nodes have logged, for a test that has failed. */
async function describe(server, pages, faults, screenshot) {
  const parts = [...faults];
  for (const [i, page] of pages.entries()) {
    const text = await page.locator('body').innerText({ timeout: 5000 }).catch(String);
    parts.push(`--- ${page.url()}\n${text.slice(0, 2000)}`);
    if (screenshot) await page.screenshot({ path: `${screenshot}-${i}.png`, fullPage: true }).catch(() => {});
  }
  for (const node of server.nodes) parts.push(`--- ${node.id}`, ...node.log.trimEnd().split('\n').slice(-LOG_LINES));
  return parts.join('\n');
}
