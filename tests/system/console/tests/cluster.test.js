import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { assertAccessible, eventually, test } from '../harness/index.js';
import { VARVE } from '../harness/node.js';

const node = (page, id) => page.getByRole('listitem').filter({ has: page.getByRole('heading', { name: id }) });
const shows = (page, id, role) => node(page, id).getByText(role, { exact: true }).waitFor();

/** Submits the open dialog by keyboard. A cluster refuses a change while it finishes the previous one. */
const confirm = (page, name) => eventually(async () => {
  const answer = page.waitForResponse((each) => each.request().method() !== 'GET');
  await page.getByRole('dialog').getByRole('button', { name, exact: true }).press('Enter');
  return (await answer).ok();
});

/** Runs a command of the open dialog in a shell. */
async function run(page, server, program) {
  const command = await page.locator(`dialog [data-command=${program}]`).innerText();
  assert.ok(!command.includes(server.secret));
  const env = { ...process.env, VARVE, VARVE_SECRET: server.secret, VARVE_TLS_CA: server.caFile };
  const script = `varve() { "$VARVE" "$@"; }; curl() { command curl -f --cacert "$VARVE_TLS_CA" "$@"; }; ${command}`;
  return (await promisify(execFile)('bash', ['-c', script], { env })).stdout;
}

test('Cluster shows a single server without actions', async ({ open }) => {
  const page = await open('#/cluster');
  await shows(page, 'node1', 'single server');
  await node(page, 'node1').getByText(/Disk: .* free of/).waitFor();

  assert.equal(await page.locator('#page').getByRole('button').count(), 0);
  await assertAccessible(page);
});

test.cluster('a button of Cluster keeps the focus when the figures of the disk arrive', async ({ open }) => {
  const page = await open('#/keys');
  const remove = page.getByRole('button', { name: 'Remove: n2' });
  await page.route(/admin\/findings/, (route) => remove.focus().then(() => route.continue()), { times: 1 });
  await page.getByRole('link', { name: 'Cluster' }).click();
  await node(page, 'n2').getByText(/Disk: .* free of/).waitFor();

  assert.equal(await remove.and(page.locator(':focus')).count(), 1);
});

test.cluster('Cluster transfers leadership and compares the nodes', async ({ server, open }) => {
  const page = await open('#/cluster');
  // On a busy machine, another node can win the election.
  await eventually(async () => {
    await page.getByRole('button', { name: 'Make leader: ' }).first().press('Enter');
    const [, id] = /^varve cluster transfer (\w+) /.exec(await page.locator('[data-command=varve]').innerText());
    await confirm(page, 'Make leader');
    await node(page, id).getByText('leader', { exact: true }).waitFor({ timeout: 10_000 });
    assert.equal((await server.leader()).id, id);
  });

  await page.getByRole('button', { name: 'Compare' }).press('Enter');
  assert.equal(JSON.parse(await eventually(() => run(page, server, 'curl'))).equal, true);
  assert.match(await run(page, server, 'varve'), /as of revision/);
  await confirm(page, 'Compare');
  await page.getByText('All nodes have the same data').waitFor();
  await assertAccessible(page);
});

test.cluster('a node that does not run is awaited, and a member is not added again', async ({ server, open }) => {
  const events = async () => (await server.json('/v1/admin/events?kind=member&limit=1000')).events;
  const page = await open('#/cluster');
  async function add(id, result) {
    await page.getByRole('button', { name: 'Add a node' }).click();
    await page.getByLabel('Node id').fill(id);
    assert.ok((await run(page, server, 'varve')).startsWith(result));
    await confirm(page, 'Add');
    await page.locator('#toast').getByText(result).waitFor();
  }
  const before = await events();
  await add('n2', 'n2 is a member already.');
  await add('typo', 'typo is awaited');
  await shows(page, 'typo', 'awaited');
  await assertAccessible(page);
  assert.deepEqual(await events(), before);

  const overview = await open('#/overview');
  await overview.locator('.health').getByText('typo was added, but has not joined.').waitFor();
  await overview.getByRole('row', { name: 'typo awaited' }).waitFor();

  await page.getByRole('button', { name: 'Remove: typo' }).click();
  await confirm(page, 'Remove');
  await node(page, 'typo').waitFor({ state: 'detached' });
});

test.cluster('Cluster adds a learner, promotes it, and removes it', async ({ server, open }) => {
  const started = server.startNode('n4');
  const page = await open('#/cluster');
  await page.getByRole('button', { name: 'Add a node' }).press('Enter');
  await page.keyboard.type('n4');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Space');
  await page.getByText('varve cluster add n4 --learner').waitFor();
  await started;
  await confirm(page, 'Add');
  await shows(page, 'n4', 'learner');
  const events = await open('#/events?kind=member');
  await events.getByRole('row', { name: /n4 joined as a learner\. By ann/ }).waitFor();

  await page.getByRole('button', { name: 'Promote: n4' }).press('Enter');
  await confirm(page, 'Promote');
  await page.getByText('of 4 reachable').waitFor();

  await page.getByRole('button', { name: 'Remove: n4' }).press('Enter');
  await page.getByText('3 voters will remain').waitFor();
  await confirm(page, 'Remove');
  await page.getByText('of 3 reachable').waitFor();
  await eventually(async () => !(await server.json('/v1/cluster')).members.some((m) => m.id === 'n4' && m.voter));
});
