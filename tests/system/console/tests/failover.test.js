// What a user does when the leader, or the node of her console, dies. outage.test.js keeps every page open meanwhile.
import assert from 'node:assert/strict';
import { openDialog, press } from '../harness/actions.js';
import { assertAccessible, eventually, logIn, test } from '../harness/index.js';

const links = (page) => page.locator('#offline').getByRole('link');
const card = (page, id) => page.getByRole('listitem').filter({ has: page.getByRole('heading', { name: id }) });

test.cluster('the page of a dead node leads to the same view on another node', async ({ server, open, faults }) => {
  await server.putAll({ 'app/city': 'Turku', 'app/town': 'Raisio' });
  const [own, ...others] = server.nodes;
  const page = await open('#/keys?key=app/city', { node: own });
  await page.getByText('Turku', { exact: true }).waitFor();

  await own.kill();
  await links(page).first().waitFor();
  await page.getByRole('link', { name: 'town' }).click();
  const view = new URL(page.url()).hash;
  await eventually(async () => assert.deepEqual(await links(page).evaluateAll((all) => all.map((a) => a.href).sort()),
    others.map(({ url }) => `${url}/console/${view}`)));
  await assertAccessible(page);
  assert.deepEqual(faults, []);

  await links(page).getByText(others[0].id).click();
  await logIn(page, server.secret);
  await page.getByText('Raisio', { exact: true }).waitFor();
  await page.close();
  assert.deepEqual(faults.splice(0).filter((fault) => !fault.startsWith(`request to another host: ${others[0].url}/`)),
    []);
});

test.cluster('a user without the right monitor gets a link to the leader', async ({ server, open }) => {
  await server.put('app/city', 'Turku');
  const secret = await server.addUser('max', [{ read: 'app/' }]);
  const leader = await server.leader();
  const own = server.nodes.find((node) => node !== leader);
  const page = await open('#/keys?key=app/city', { node: own, secret });
  await page.getByText('Turku', { exact: true }).waitFor();

  await own.kill();

  assert.equal(await links(page).getByText(leader.id).getAttribute('href'),
    `${leader.url}/console/${new URL(page.url()).hash}`);
});

test.cluster('an edit outlasts the leader, and the idle nodes then have no lag', async ({ server, open }) => {
  await server.put('app/city', 'Turku');
  const leader = await server.leader();
  const node = server.nodes.find((each) => each !== leader);
  const [cluster, events, keys] = [await open('#/cluster', { node }),
    await open(`#/events?kind=election,start&from=${new Date().toISOString()}`, { node }),
    await open('#/keys?key=app/city', { node })];
  const dialog = await openDialog(keys, 'Edit');
  await dialog.locator('textarea').fill('Bergen');

  await leader.kill();
  await card(cluster, leader.id).getByText('unreachable', { exact: true }).waitFor();
  await card(cluster, (await server.leader()).id).getByText('leader', { exact: true }).waitFor();
  await events.getByText(/became the leader/).first().waitFor();

  // The election has added an entry to the log, and no write follows it.
  const { nodes: [{ times }] } = await server.json('/v1/admin/history', { node });
  await eventually(async () => {
    const { nodes } = await server.json(`/v1/admin/history?nodes=all&after=${times.at(-1) + 2}`, { node });
    assert.deepEqual(nodes.map(({ series }) => series.find(({ name }) => name === 'lag').values.at(-1)), [0, 0]);
  });
  const lag = card(cluster, node.id).getByText('Lag', { exact: true }).locator('..');
  await lag.getByText('0', { exact: true }).waitFor();

  await press(dialog, 'Save');
  await keys.getByText('Bergen', { exact: true }).waitFor();
  assert.equal(String(await server.get('app/city')), 'Bergen');
});
