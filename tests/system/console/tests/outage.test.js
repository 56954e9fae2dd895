// The leader is killed while each page is open. All pages continue without a reload.
import assert from 'node:assert/strict';
import { assertAccessible, eventually, test } from '../harness/index.js';
import { PRODUCT, fillShop, putSlowly, reportBackups } from '../harness/shop.js';
import { VIEWS, loaded } from '../harness/views.js';

const NEW_KEY = 'catalog/products/after-the-kill';

/** Events outlast a test, so each test deletes a prefix of its own. */
let round = 0;

const notice = (page) => page.getByRole('alert').getByText('does not answer');

/** For each page, a check that it shows something that happened after the kill. */
const NEWS = {
  overview: (page, leader) => page.getByRole('table', { name: 'Nodes' }).getByRole('row')
    .filter({ has: page.getByText(leader, { exact: true }) }).getByText('leader', { exact: true }),
  keys: (page) => page.getByRole('link', { name: 'after-the-kill' }),
  stream: (page) => page.getByRole('cell', { name: 'name newcomer' }).first(),
  live: (page) => page.getByRole('link', { name: NEW_KEY }).first(),
  load: (page) => page.getByRole('link', { name: NEW_KEY }).first(),
  events: (page) => page.getByText(`Keys that begin with gone/${round}/`),
  cluster: (page, leader) => page.getByRole('listitem').filter({ has: page.getByRole('heading', { name: leader }) })
    .getByText('leader', { exact: true }),
  shards: (page) => page.getByText('There are no shards'),
  storage: (page, leader, scrubs) => page.getByText('Scrubs', { exact: true }).locator('..')
    .getByText(String(scrubs), { exact: true }),
  backups: (page) => page.getByRole('heading', { name: '/mnt/after-the-kill' }),
  users: (page) => page.getByRole('link', { name: 'newcomer' }),
};

/** Opens each page in a tab of its own, on this node. */
async function openAll(server, open, node) {
  await fillShop(server, 1);
  await reportBackups(server);
  await putSlowly(server, 'thumbnails/upload', 300, node);
  await eventually(async () => {
    await server.redisAll(Array(200).fill(['GET', PRODUCT]), { node });
    return (await server.json('/v1/admin/top', { node })).nodes[0].windows[1].keys.length > 0;
  });
  const tabs = [];
  for (const view of VIEWS) {
    const page = await open(view.address, { node });
    await loaded(page, view);
    await page.evaluate(() => (globalThis.sameDocument = true));
    tabs.push({ view, page });
  }
  return tabs;
}

/** Kills a node when it leads. On a busy machine, leadership may have moved while the tabs were opened. */
async function killAsLeader(server, node) {
  await eventually(async () => {
    if (await server.leader() === node) return true;
    await server.request('POST', `/v1/cluster/transfer-leadership?to=${node.id}`);
    return false;
  });
  await node.kill();
}

async function assertContinued(server, node, tabs) {
  await server.call('PUT', '/v1/users/newcomer', { body: { rights: [] } });
  await server.put(NEW_KEY, 'new');
  await eventually(() => server.redis('XADD', 'signups', '*', 'name', 'newcomer'));
  await server.call('DELETE', `/v1/keys?prefix=gone/${++round}/`);
  const repository = { location: '/mnt/after-the-kill', host: 'db1' };
  await server.call('PUT', '/v1/backup/status', { body: { repository, backup: new Date().toISOString() } });
  const before = (await server.json('/v1/admin/damage', { node })).passes;
  await server.call('POST', '/v1/admin/scrub', { node });
  await eventually(async () => (await server.json('/v1/admin/damage', { node })).passes > before);

  for (const { view, page } of tabs) {
    await eventually(async () => {
      // On a busy machine, other slow requests would soon displace a single one from the list.
      if (view.name === 'load') await putSlowly(server, NEW_KEY, 300, node);
      const { passes } = await server.json('/v1/admin/damage', { node });
      assert.ok(await NEWS[view.name](page, (await server.leader()).id, passes).isVisible(), `${view.name} is stale`);
      assert.equal((await page.getByRole('alert').allInnerTexts()).join(''), '');
    });
    await loaded(page, view);
    assert.ok(await page.evaluate(() => globalThis.sameDocument), `${view.name} was reloaded`);
  }
}

test.cluster('pages of a follower continue when the leader is killed', async ({ server, open }) => {
  const leader = await server.leader();
  const follower = server.nodes.find((node) => node !== leader);
  const tabs = await openAll(server, open, follower);

  await killAsLeader(server, leader);

  await assertContinued(server, follower, tabs);
});

test.cluster('pages of a killed leader say so, keep their content, and continue with it', async ({ server, open }) => {
  const leader = await server.leader();
  const tabs = await openAll(server, open, leader);

  await killAsLeader(server, leader);

  for (const { view, page } of tabs) {
    await notice(page).first().waitFor();
    if (view.name !== 'live') await loaded(page, view); // Live says "Connecting" now.
  }
  await assertAccessible(tabs[0].page, 'the notice of a node that does not answer');
  await server.ready();
  await assertContinued(server, leader, tabs);
});
