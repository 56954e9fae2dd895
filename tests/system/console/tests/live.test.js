// The page Live.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { press } from '../harness/actions.js';
import { assertAccessible, eventually, logIn, startServer, test } from '../harness/index.js';

/** The kind and the key of each row, the oldest first. */
const rows = (page) => page.locator('tbody tr')
  .evaluateAll((all) => all.map((row) => `${row.cells[1].textContent} ${row.cells[2].textContent}`).reverse());
const lists = (page, expected) => eventually(async () => assert.deepEqual(await rows(page), expected));
const state = (page, text) => page.getByRole('status').getByText(text, { exact: true }).waitFor();

test.both('Live shows changes, pauses without a gap, and filters', async ({ server, open }) => {
  const page = await open('#/live?prefix=app/');
  await state(page, 'Watching');
  await server.put('other', '1');
  await server.put('app/a', 'Turku', { ttl: '1ms' });
  await lists(page, ['put app/a', 'expire app/a']);

  await press(page, 'Pause');
  await state(page, 'Paused');
  await server.redis('SADD', 'app/set', 'x');
  await server.redis('DEL', 'app/set');
  await server.call('DELETE', '/v1/keys?prefix=app/tmp/');
  assert.equal((await rows(page)).length, 2);
  await press(page, 'Resume');
  await lists(page, ['put app/a', 'expire app/a', 'put app/set', 'delete app/set', 'delete range app/tmp/']);
  await page.getByText('set, 1 member').waitFor();
  if (!server.secret) await assertAccessible(page);

  await page.getByLabel('Filter').fill('SET');
  await lists(page, ['put app/set', 'delete app/set', 'delete range app/tmp/']);
  await page.getByLabel('Filter').fill('');
  await eventually(() => !page.url().includes('filter'));
  await page.getByLabel('Prefix').fill('o');
  await press(page, 'Watch');
  await lists(page, []);
  await state(page, 'Watching');
  await server.put('other', '2');
  await lists(page, ['put other']);
});

test('Live shows the size of a large string, and goes on', async ({ server, open }) => {
  const page = await open('#/live');
  await state(page, 'Watching');
  await server.redis('SETBIT', 'bits', String(800 * 2 ** 20 - 1), '1');
  await server.put('next', '1');
  await lists(page, ['put bits', 'put next']);
  await page.getByRole('row', { name: /large string 100(\.0)?\sMiB/ }).waitFor();
});

test('Live keeps 200 rows under a flood, and its filter finds a rare key', async ({ server, open }) => {
  const [page, filtered] = [await open('#/live'), await open('#/live?filter=rare')];
  for (const each of [page, filtered]) await state(each, 'Watching');
  await server.put('rare', 'x'.repeat(1 << 20));
  await server.putAll(Array.from({ length: 30_000 }, (_, i) => [`flood/${i}`, 'x']));
  await server.put('last', 'x');

  for (const each of [page, filtered]) await each.getByText('30,002 changes received').waitFor();
  const shown = await rows(page);
  assert.deepEqual([shown.length, shown.at(-1)], [200, 'put last']);
  assert.deepEqual(await rows(filtered), ['put rare']);
  assert.ok((await filtered.locator('tbody').textContent()).length < 200);
});

test('Live says so if the log no longer has its changes', async ({ server, open }) => {
  const page = await open('#/live');
  await state(page, 'Watching');
  await server.put('before', '1');
  await lists(page, ['put before']);
  await page.route(/after=/, (route) => route.fulfill({ status: 410, json: { code: 'compacted' } }), { times: 1 });
  await press(page, 'Pause');
  await press(page, 'Resume');

  await page.getByText(/Changes before .* are missing/).waitFor();
  await state(page, 'Watching');
  await server.put('after', '1');
  await lists(page, ['put before', 'put after']);
});

test('Live removes an error when it watches again', async ({ open }) => {
  const page = await open('#/live');
  await state(page, 'Watching');
  const refusal = { status: 503, json: { code: 'not-ready', detail: 'The node is not ready.' } };
  await page.route(/v1\/watch/, (route) => route.fulfill(refusal));
  await press(page, 'Pause');
  await press(page, 'Resume');
  await page.getByText(refusal.json.detail).waitFor();

  await page.unroute(/v1\/watch/);

  await state(page, 'Watching');
  assert.equal(await page.getByText(refusal.json.detail).count(), 0);
});

test.cluster('Live misses and repeats nothing when the leader dies', async ({ server, open }) => {
  const leader = await server.leader();
  const secret = await server.addUser('app', [{ read: 'app/' }]);
  const pages = [];
  for (const node of [leader, server.nodes.find((each) => each !== leader)]) {
    pages.push(await open('#/live', { node, secret }));
    await state(pages.at(-1), 'Watching');
  }
  const expected = [];
  async function put(key) {
    await server.call('PUT', `/v1/key?key=${key}`, { headers: { 'Idempotency-Key': `${process.pid}-${key}` } });
    expected.push(`put ${key}`);
  }

  await put('app/before');
  await leader.kill();
  await put('app/during');
  await pages[0].getByText('does not answer').waitFor();
  await leader.start();
  await put('app/after');
  for (const page of pages) await lists(page, expected);
});

test('a long key takes only a few lines in Live and in Storage', async ({ server, open }) => {
  const page = await open('#/live');
  await page.setViewportSize({ width: 400, height: 800 });
  const height = async (name) =>
    (await page.getByRole('table', { name }).getByRole('row', { name: 'kkk' }).boundingBox()).height;
  await state(page, 'Watching');
  await server.put('k'.repeat(1000), '');
  assert.ok(await height('Changes') < 100);
  await page.getByRole('link', { name: 'Storage' }).click();
  assert.ok(await height('Space by prefix') < 100);
});

test('after a gap, Live goes on at the oldest change of the log', async ({ open, atEnd }) => {
  const server = await startServer(['--log-retention-bytes', '64MiB']);
  atEnd(() => server.stop());
  const page = await open('#/live?prefix=app/', { node: server.nodes[0] });
  await state(page, 'Watching');
  const first = (await server.put('app/before', '1')).headers['varve-revision'];
  await lists(page, ['put app/before']);
  await press(page, 'Pause');
  await server.put('app/lost', '1');
  const filler = randomBytes(4 << 20);
  await eventually(async () => {
    for (let i = 0; i < 4; i++) await server.put('filler', filler);
    const answer = await fetch(`${server.url}/v1/watch?prefix=app/&after=${first}`);
    await answer.body.cancel();
    return answer.status === 410;
  });
  await server.put('app/kept', '1');

  await press(page, 'Resume');

  await lists(page, ['put app/before', 'put app/kept']);
  await page.getByText(/Changes before .* are missing/).waitFor();
});

test('Live goes on at the oldest revision when an open watch ends as compacted', async ({ server, open }) => {
  const page = await open('#/live');
  await state(page, 'Watching');
  await press(page, 'Pause');
  const oldest = (await server.put('lost', '1')).headers['varve-revision'];
  await server.put('kept', '1');
  const body = `${JSON.stringify({ end: { code: 'compacted', oldest } })}\n`;
  await page.route(/v1\/watch/, (route) => route.fulfill({ body }), { times: 1 });

  await press(page, 'Resume');

  await lists(page, ['put kept']);
  await page.getByText(/Changes before .* are missing/).waitFor();
});

test('Live keeps its rows while a key is open, but not for the next user', async ({ server, open }) => {
  const page = await open('#/live');
  await state(page, 'Watching');
  const keys = Array.from({ length: 80 }, (_, i) => `k${100 + i}`);
  await server.putAll(keys.map((key) => [key, '1']));
  const link = page.getByRole('link', { name: 'k105' });
  await link.scrollIntoViewIfNeeded();
  const { y } = await link.boundingBox();
  await link.click();
  await page.getByRole('heading', { name: 'k105' }).waitFor();
  await page.goBack();
  assert.equal((await link.boundingBox()).y, y);

  await link.click();
  await page.getByRole('heading', { name: 'k105' }).waitFor();
  await server.put('meanwhile', '1');
  await page.goBack();
  await lists(page, [...keys, 'meanwhile'].map((key) => `put ${key}`));

  await logIn(page, await server.addUser('app', [{ read: '' }]));
  await state(page, 'Watching');
  await lists(page, []);
});

test('a narrower or mistyped filter of Live loses no matching row', async ({ server, open }) => {
  const page = await open('#/live?filter=rare');
  await state(page, 'Watching');
  await server.putAll({ 'rare/a': '1', 'rare/b': '1' });
  await server.putAll(Array.from({ length: 1000 }, (_, i) => [`flood/${i}`, 'x']));
  await page.getByText('1,002 changes received').waitFor();

  for (const [filter, keys] of [['rare/a', ['a']], ['rare/ax', []], ['rare', ['a', 'b']]]) {
    await page.getByLabel('Filter').fill(filter);
    await lists(page, keys.map((key) => `put rare/${key}`));
  }
});
