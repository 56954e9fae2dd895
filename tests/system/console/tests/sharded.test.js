// An operator finds and mends the troubles of a real cluster with shards, by the console alone.
import assert from 'node:assert/strict';
import { openDialog, paste, press } from '../harness/actions.js';
import { eventually, test } from '../harness/index.js';
import { VIEWS, visit } from '../harness/views.js';

const KEYS = Array.from({ length: 1000 }, (_, n) => `user:${1000 + n}`);

const problems = (page) => page.getByRole('list', { name: 'Problems' });
const problem = (page, text) => problems(page).getByRole('listitem').filter({ hasText: text });
const row = (page, table, name) => page.getByRole('table', { name: table }).getByRole('row', { name });
const view = (name) => VIEWS.find((each) => each.name === name);
const go = (page, name) => page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name }).click();

/** Submits the open dialog. A cluster refuses a change for a moment while replicas catch up. */
async function confirm(dialog, name) {
  const page = dialog.page();
  await eventually(async () => {
    const answer = page.waitForResponse((each) => each.request().method() !== 'GET');
    await press(dialog, name);
    assert.ok((await answer).ok(), await (await answer).text().catch(String));
  });
  await page.locator('dialog').waitFor({ state: 'detached' });
}

/** Returns the status when it has so many shards, no job runs, and each replica works. */
const settled = (server, count) => eventually(async () => {
  const status = await server.json('/v1/shards');
  assert.ok(status.shards.length === count && status.jobs.every(({ ended }) => ended)
    && status.shards.flatMap(({ replicas }) => replicas).every(({ state }) => /leader|follower/.test(state)),
  JSON.stringify(status));
  return status;
});

const has = (shard, node) => shard.replicas.some((replica) => replica.node === node.id);

/** Freezes the target of a move. If the move was faster, the replica moves back for another try. */
async function stallMove(server, source, target) {
  for (;;) {
    const { number } = (await server.call('POST', `/v1/shards/move?shard=2&from=${source.id}&to=${target.id}`)).json();
    target.signal('SIGSTOP');
    const job = await eventually(async () => {
      const { jobs } = await server.json('/v1/shards', { node: source });
      const found = jobs.find((each) => each.number === number);
      return found.step !== 'fetch' || /does not answer/.test(found.note) ? found : false;
    });
    if (job.step === 'fetch') return number;
    target.signal('SIGCONT');
    await settled(server, 2);
    await server.call('POST', `/v1/shards/move?shard=2&from=${target.id}&to=${source.id}`);
    await settled(server, 2);
  }
}

async function cancelStalledMove(server, page, source, target) {
  const number = await stallMove(server, source, target);
  const trouble = problem(page, `Job ${number} cannot go on, because ${target.id} does not answer.`);
  await confirm(await openDialog(page, `Cancel: job ${number}`, trouble), 'Cancel the move');
  await row(page, 'Jobs', new RegExp(`^${number} `)).getByText('cancelled', { exact: true }).waitFor();
  target.signal('SIGCONT');
  assert.ok(has((await settled(server, 2)).shards[1], source));
}

async function splitBusyShard(server, page) {
  const trouble = problem(page, /Shard 2 gets \d+\s% of all requests/);
  const dialog = page.getByRole('dialog');
  await eventually(async () => {
    if (await dialog.isVisible()) return; // A click can arrive although its time has run out.
    await server.redisAll([...KEYS, ...KEYS].map((key) => ['GET', key])).catch(() => {});
    const { findings } = await server.json('/v1/admin/findings?nodes=all');
    assert.ok(findings.some(({ id }) => id === 'shard-load'), JSON.stringify(findings));
    await trouble.filter({ hasText: 'where its requests halve' }).getByRole('button').click({ timeout: 1000 });
  });
  const key = await dialog.getByLabel('First key of the new shard').inputValue();
  assert.match(key, /^user:1/);
  await confirm(dialog, 'Split');
  assert.equal((await settled(server, 3)).shards[2].start.key, key);
  await row(page, 'Shards by node', `3 start pinned from ${key}`).waitFor();
}

async function checkOtherPages(page) {
  await visit(page, view('storage'));
  await page.getByText('With shards, Live includes log and old values.').waitFor();
  await go(page, 'Events');
  await page.locator('#page').getByRole('link', { name: 'Shards', exact: true }).click();
  await page.getByText(/The job to move .* was cancelled/).first().waitFor();
  await visit(page, view('cluster'));
  await page.getByText('root leader').waitFor();
  await confirm(await openDialog(page, 'Compare'), 'Compare');
  await page.getByText('The replicas of the root and of 3 shards are equal.').waitFor();
}

/** A user who has only `monitor` sees the shards, but no key and no button. */
async function checkMonitor(server, open, node) {
  const page = await open('#/shards', { node, secret: await server.addUser('max', [{ monitor: true }]) });
  await row(page, 'Shards by node', '3 start pinned from (hidden)').waitFor();
  await row(page, 'Jobs', 'Split shard 2 at (hidden)').waitFor();
  assert.doesNotMatch(await page.content(), /user:1/);
  assert.equal(await page.locator('#page').getByRole('button').count(), 0);
  await page.close();
}

async function replaceLostReplicas(server, page, lost, spare) {
  await lost.kill();
  await go(page, 'Overview');
  await page.locator('.health').getByText(lost.id).waitFor();
  await page.getByRole('link', { name: 'Show the shards' }).click();
  const trouble = problem(page, `a replica on ${lost.id}, which is away.`);
  await trouble.getByText('The balancer is paused').waitFor();
  // The balancer would avoid the spare node for shard 2, because that move was cancelled.
  await confirm(await openDialog(page, `Move shard 2: from ${lost.id}`, trouble), 'Move');
  await trouble.getByText('Shards 1 and 3 have').waitFor();

  await confirm(await openDialog(page, `Drain: ${lost.id}`, trouble), 'Drain');
  await confirm(await openDialog(page, 'Resume: the balancer', page.locator('#page > .head')), 'Resume');
  await row(page, 'Nodes', lost.id).getByText('drained').waitFor();
  assert.ok((await settled(server, 3)).shards.every((shard) => has(shard, spare) && !has(shard, lost)));
  await trouble.waitFor({ state: 'hidden' });

  await paste(server, await openDialog(page, `Stop the drain: ${lost.id}`), 'varve');
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: `Drain: ${lost.id}`, exact: true }).waitFor();
}

async function mergeShards(server, page) {
  await page.locator('.health').evaluate((verdict) => {
    globalThis.verdicts = [];
    new MutationObserver(() => globalThis.verdicts.push(verdict.textContent))
      .observe(verdict, { subtree: true, childList: true, characterData: true });
  });
  await confirm(await openDialog(page, 'Merge: shard 3'), 'Merge');
  await settled(server, 2);
  await row(page, 'Jobs', /Merge shards [23] and [23] into shard 4/).getByText('done', { exact: true }).waitFor();
  await row(page, 'Shards by node', '4 start pinned from m').waitFor();
  await row(page, 'Retired shards', /^3 was merged into shard 4/).waitFor();
  assert.doesNotMatch(String(await page.evaluate(() => globalThis.verdicts)), /unavailable/);

  await go(page, 'Storage');
  await page.getByRole('link', { name: 'Show the retired shards' }).waitFor();
}

test.sharded('an operator mends a move, a busy shard and lost replicas, and merges', async ({ server, open }) => {
  await server.putAll(KEYS.map((key) => [key, 'value']));
  const [first] = (await settled(server, 1)).shards;
  const [home, other] = server.nodes.filter((node) => has(first, node));
  const spare = server.nodes.find((node) => !has(first, node));
  const page = await open('#/shards', { node: home });
  await confirm(await openDialog(page, 'Pause: the balancer'), 'Pause');
  await page.getByText('balancer paused').waitFor();

  const dialog = await openDialog(page, 'Split: shard 1');
  await dialog.getByLabel('First key of the new shard').fill('m');
  await confirm(dialog, 'Split');
  await settled(server, 2);

  await cancelStalledMove(server, page, home, spare);
  await splitBusyShard(server, page);
  await checkMonitor(server, open, home);
  await checkOtherPages(page);
  await replaceLostReplicas(server, page, other, spare);
  await mergeShards(server, page);
  assert.equal((await server.json('/v1/keys?count_only=true')).count, KEYS.length);
});
