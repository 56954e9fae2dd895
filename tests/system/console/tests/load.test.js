import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { assertAccessible, eventually, test } from '../harness/index.js';

const first = (page, table) => page.getByRole('table', { name: table }).locator('tbody td').first();

test.both('Load names the key that is flooded, and the user who floods it', async ({ server, open }) => {
  const key = Buffer.concat([Buffer.from('flood/<i>\u202e'), Buffer.of(0xff)]);
  await server.put(key, 'hot');
  const secret = await server.addUser('flooder', [{ read: 'flood/' }]);
  const page = await open('#/load?only=reads');
  const stranger = await open('#/load?only=reads', { secret: await server.addUser('max', [{ monitor: true }]) });
  const flood = () => server.redisAll(Array(1000).fill(['GET', key]), { node: server.nodes.at(-1), secret });

  const link = await eventually(async () => {
    await flood();
    const tables = ['Busiest keys', 'Busiest prefixes', 'Busiest users', 'Busiest clients'];
    assert.deepEqual(await Promise.all(tables.map((table) => first(page, table).allInnerTexts())),
      [['flood/<i>\\u{202e}\\xff'], ['flood/'], ['flooder'], ['127.0.0.1']]);
    assert.deepEqual(await first(stranger, 'Busiest keys').allInnerTexts(), ['(hidden)']);
    return first(page, 'Busiest keys').getByRole('link').getAttribute('href');
  });
  assert.doesNotMatch(await stranger.content(), /flood\//);
  await page.getByRole('button', { name: 'Pause' }).click();
  await assertAccessible(page);

  await page.goto(`${server.url}/console/${link}`);
  await page.getByText('hot', { exact: true }).waitFor();
});

test.both('Load shows where the time of a slow request went', async ({ server, open }) => {
  const page = await open('#/load');
  const request = (server.ca ? https : http).request(`${server.nodes.at(-1).url}/v1/key?key=late/a`, {
    method: 'PUT',
    agent: false,
    ca: server.ca,
    auth: server.secret && `:${server.secret}`,
    headers: { 'Content-Length': 1, Expect: '100-continue' },
  });
  await once(request, 'continue');
  await sleep(300);
  (await once(request.end('1'), 'response'))[0].resume();

  await page.getByRole('link', { name: 'Newest 256' }).click();
  await page.getByRole('table', { name: 'Slow requests' }).getByRole('row', { name: 'late/a' }).getByRole('button')
    .press('Enter');
  await page.getByRole('dialog').getByRole('row', { name: /reading the request.*\d/ }).waitFor();
  await assertAccessible(page);
  await page.keyboard.press('Escape');
  assert.match(await page.evaluate(() => document.activeElement.closest('tr').innerText), /late\/a/);
});

test('Load leaves out the probe of Overview', async ({ server, open }) => {
  const page = await open('#/users');
  const probed = page.waitForResponse(/v1\/keys\?prefix=.*redis-db/);
  await page.getByRole('link', { name: 'Overview' }).click();
  const { pathname, search } = new URL((await probed).url());
  for (let i = 0; i < 300; i++) await server.call('GET', pathname + search); // Requests may be sampled.
  await page.goto(`${server.url}/console/#/load?window=5m`);

  await page.getByRole('heading', { name: 'Busiest keys' }).waitFor();
  assert.doesNotMatch(await page.getByRole('main').innerText(), /redis-db\/move/);
  assert.doesNotMatch(JSON.stringify(await server.json('/v1/admin/top')), /redis-db\/move/);
});

test('Load does not describe a forwarded write as an election', async ({ open }) => {
  const page = await open('#/keys');
  const request = {
    id: 1, time: '2026-01-01T00:00:00Z', micros: 200_000, operation: 'SET', outcome: 'ok',
    stages: [{ stage: 'leader', micros: 200_000 }],
  };
  await page.route(/admin\/slow/, (route) => route.fulfill({
    json: { nodes: [{ node: 'node1', thresholdMicros: 100_000, requests: [request] }], missing: [] },
  }));
  await page.getByRole('link', { name: 'Load' }).click();

  await page.getByText('waiting for the leader').waitFor();
});
