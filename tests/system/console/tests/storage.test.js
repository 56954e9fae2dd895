import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { assertAccessible, eventually, startServer, test } from '../harness/index.js';

const names = (page) => page.getByRole('table', { name: 'Space by prefix' }).getByRole('link');
const lists = (page, expected) => eventually(async () => assert.deepEqual(await names(page).allInnerTexts(), expected));

test.both('Storage leads to the prefix that fills the disk', async ({ server, open }) => {
  await server.putAll([
    ['app/logs/a', Buffer.alloc(60_000)], ['app/logs/b', Buffer.alloc(20_000)], ['app/conf', Buffer.alloc(10_000)],
    [Buffer.from('3c693e00ff2f61', 'hex'), Buffer.alloc(10_000)],
  ]);
  const page = await open('#/storage');
  await lists(page, ['app/', '<i>\\x00\\xff/']);
  const areas = await page.locator('.treemap a').evaluateAll((all) => all.map((a) => a.offsetWidth * a.offsetHeight));
  assert.equal(Math.round(areas[0] / areas[1]), 9);
  await page.getByRole('table', { name: 'Live and dead bytes' }).getByRole('row').nth(server.nodes.length).waitFor();
  await assertAccessible(page);

  await names(page).first().press('Enter');
  await lists(page, ['logs/', 'conf']);
  assert.equal(await page.evaluate(() => document.activeElement.textContent), 'app/');
  await page.locator('.treemap a').first().click();
  await lists(page, ['a', 'b']);
  await page.goBack();
  await page.goBack();
  await names(page).filter({ hasText: '<i>' }).click();
  await lists(page, ['a']);
});

test('Storage shows the use of each quota', async ({ server, open }) => {
  await server.put('<i>/a', Buffer.alloc(2 << 20));
  await server.call('PUT', '/v1/quotas?prefix=%3Ci%3E/&max_bytes=1048576');
  try {
    const page = await open('#/storage');
    const row = page.getByRole('table', { name: 'Quotas' }).getByRole('row').nth(1);
    await eventually(async () =>
      assert.match(await row.innerText(), /<i>\/\s+2(\.0+)?\sMiB\s+1(\.0+)?\sMiB\s+Refuses now/));
    await page.getByText('Writes are refused').waitFor();
    await assertAccessible(page);

    await server.call('PUT', '/v1/quotas?prefix=%3Ci%3E/&max_bytes=1048576&when_full=evict-expiring');
    await page.getByText('Refuses now: full of keys without a deadline').waitFor();
    await server.call('PUT', '/v1/quotas?prefix=%3Ci%3E/&max_bytes=9999999&when_full=evict-expiring');
    await page.getByText('Evicts keys with a deadline').waitFor();
  } finally {
    await server.call('DELETE', '/v1/quotas?prefix=%3Ci%3E/');
  }
});

test('Storage ranks the folders of both separators, and paints the rest', async ({ server, open }) => {
  const many = (prefix, n, bytes) => Array.from({ length: n }, (_, i) => [prefix + i, Buffer.alloc(bytes)]);
  await server.putAll([...many('cache:thumbs:', 110, 1000), ...many('uploads/2026/', 3, 50_000),
    ...many('k', 99, 200)]);
  const page = await open('#/storage');
  const leaders = (expected) =>
    eventually(async () => assert.deepEqual((await names(page).allInnerTexts()).slice(0, 2), expected));
  await leaders(['uploads/', 'cache:']);
  const paint = await page.locator('.treemap > div').evaluate((tile) => getComputedStyle(tile).backgroundColor);
  assert.notEqual(paint, 'rgba(0, 0, 0, 0)');

  await page.getByRole('link', { name: ':', exact: true }).click();
  await leaders(['cache:', 'uploads/2026/0']);
});

test('Storage groups by colons, and offers the prefixes that the user may read', async ({ server, open }) => {
  const page = await open('#/storage');
  await page.getByText('The store is empty').waitFor();
  await server.putAll({ 'user:1': 'Ann', 'user:2': 'Max', 'cart:1': '' });
  await page.getByRole('button', { name: 'Count again' }).click();
  await lists(page, ['user:', 'cart:']);

  const secret = await server.addUser('max', [{ monitor: true }, { read: 'user:' }]);
  const limited = await open('#/storage', { secret });
  await limited.getByText('You may not read all keys here. Choose a prefix that you may read:').waitFor();
  await limited.getByRole('row', { name: /^node1 ≤.* ≥/ }).waitFor();
  await limited.getByText('A scrub needs the right admin').waitFor();
  await limited.getByRole('link', { name: 'user:' }).click();
  await lists(limited, ['1', '2']);
});

test('Storage tells the log that is kept on purpose from dead bytes', async ({ open, atEnd }) => {
  const server = await startServer();
  atEnd(() => server.stop());
  for (let i = 0; i < 4; i++) await server.put('counter', randomBytes(2041));
  const page = await open('#/storage', { node: server.nodes[0] });
  const cells = page.getByRole('table', { name: 'Live and dead bytes' }).getByRole('cell');
  const shows = (expected) => eventually(async () => {
    await page.getByRole('button', { name: 'Count again' }).click(); // The size of the files is a sample.
    assert.match((await cells.allTextContents()).slice(1, 4).join().replaceAll('\xa0', ' '), expected);
  });
  await shows(/^2\.0 KiB,[\d.]+ KiB,0 B$/);

  let sizes = { fileBytes: 102 * 1024, liveBytes: 72 * 1024, keptLogBytes: 60 * 1024 };
  await page.route(/admin\/history/, (route) => route.fulfill({ json: { missing: [], nodes: [{
    node: 'node1', times: [2 ** 32], series: Object.entries(sizes).map(([name, n]) => ({ name, values: [n] })),
  }] } }));
  await shows(/^2\.0 KiB,60\.0 KiB,40\.0 KiB$/);
  sizes = { fileBytes: sizes.fileBytes, liveBytes: sizes.liveBytes };
  await shows(/^2\.0 KiB,–,30\.0 KiB$/);
});

test('the files of a node add up in Storage, with those of retired shards', async ({ open }) => {
  const page = await open('#/users');
  const sizes = { fileBytes: 100, retiredBytes: 60, liveBytes: 30, keptLogBytes: 5 };
  const node = (name, all) => ({
    node: name, times: [2 ** 32], series: Object.entries(all).map(([series, n]) => ({ name: series, values: [n] })),
  });
  const compressed = { ...sizes, retiredBytes: 0, liveBytes: 900 };
  await page.route(/admin\/history/, (route) =>
    route.fulfill({ json: { missing: [], nodes: [node('n1', sizes), node('n2', compressed)] } }));
  await page.route(/v1\/cluster\?/, async (route) =>
    route.fulfill({ json: { ...await (await route.fetch()).json(), sharded: true } }));
  await page.getByRole('link', { name: 'Storage' }).click();

  const rows = page.getByRole('table', { name: 'Live and dead bytes' }).getByRole('row');
  await eventually(async () => assert.deepEqual((await rows.allInnerTexts()).map((row) => row.replace(/\s+/g, ' ')), [
    'Node Live Kept log Dead Retired All files Free disk',
    'n1 ≤ 30 B ≤ 5 B ≥ 10 B 60 B 100 B –', 'n2 ≤ 100 B ≤ 5 B ≥ 0 B 0 B 100 B –']));
  await page.getByRole('link', { name: 'Show the retired shards' }).waitFor();
  await assertAccessible(page);
});

test.both('Storage starts a scrub', async ({ server, open }) => {
  const passes = async () => (await server.json('/v1/admin/damage')).passes;
  const before = await passes();
  const page = await open('#/storage');
  await page.getByRole('button', { name: 'Scrub' }).press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.press('Enter');

  await eventually(async () => await passes() > before);
  await page.getByText('Last scrub').waitFor();
  await page.getByText('No damage is known.').waitFor();
});
