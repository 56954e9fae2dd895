// The cost of a step in the tree does not depend on the number of keys. `tree-bench` measures its time.
import assert from 'node:assert/strict';
import { STEPS, step, storeMillion } from '../data/million.js';
import { startServer, test } from '../harness/index.js';

test('each step in a tree of a million keys takes one or two requests', async ({ open, atEnd }) => {
  const server = await startServer(); // Later tests would have to skip a million deleted keys.
  atEnd(() => server.stop());
  await storeMillion(server);
  const page = await open('#/keys', { node: server.nodes[0] });
  await page.getByRole('row', { name: /^f000\// }).waitFor();
  let requests = [];
  page.on('request', (request) => request.resourceType() === 'fetch' && requests.push(new URL(request.url())));

  for (const [name, label, first] of STEPS) {
    // The page refreshes its listing now and then. Such a request repeats the address of the last listing.
    const refresh = requests.findLast((url) => url.pathname === '/v1/keys')?.href
      ?? await page.evaluate(() => performance.getEntries().findLast((entry) => /v1\/keys/.test(entry.name)).name);
    requests = [];
    await step(page, label, first);

    const paths = [...new Set(requests.map(String))].filter((url) => url !== refresh).map((u) => new URL(u).pathname)
      .filter((path) => path !== '/v1/whoami'); // The frame checks the rights now and then.
    assert.match(paths.join(' '), /^\/v1\/keys( \/v1\/admin\/usage)?$/, name);
    assert.equal(await page.getByRole('table', { name: 'Keys' }).getByRole('link').count(), 100, name);
  }
});

test('the sizes of a hundred folders are drawn without a layout for each of them', async ({ open, atEnd }) => {
  const server = await startServer();
  atEnd(() => server.stop());
  const keys = Array.from({ length: 100 }, (_, i) => [`f${i}/key`, 'value']);
  await server.call('POST', '/batchput', { body: JSON.stringify(Object.fromEntries(keys)) });
  const page = await open('#/users', { node: server.nodes[0] });
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable');

  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await page.getByText(/^100 keys, /).waitFor();

  const { metrics } = await session.send('Performance.getMetrics');
  const layouts = metrics.find(({ name }) => name === 'LayoutCount').value;
  assert.ok(layouts < 100, `${layouts} layouts`);
});
