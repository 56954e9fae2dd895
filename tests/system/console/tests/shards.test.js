// The page Shards with prepared answers. sharded.test.js has a real cluster.
import assert from 'node:assert/strict';
import { openDialog, press, submit } from '../harness/actions.js';
import { assertAccessible, eventually, test } from '../harness/index.js';
import { Scene } from '../harness/scene.js';

const says = (page, text) => page.locator('.health').getByText(text, { exact: true }).waitFor();
const problems = (page) => page.getByRole('list', { name: 'Problems' });
const rows = (page) => page.getByRole('table', { name: 'Shards by node' }).locator('tbody tr');
const tiles = (row) => row.getByRole('img').evaluateAll((all) => all.map((tile) => tile.ariaLabel));
const command = async (dialog) => (await dialog.locator('[data-command=varve]').innerText()).replace(/ --url .*/, '');

test('Shards draws each replica on its node, with sizes, load and jobs', async ({ open }) => {
  const scene = new Scene(5, ['<img src=x>', 'm', 't']);
  scene.status.shards[3].start = scene.status.shards[2].end = { hidden: true };
  scene.status.shards[0].replicas.push({ node: 'n5', state: 'joining', sizeBytes: 0, lag: -1, trouble: null });
  scene.status.kept.push({ prefix64: '/wA=' });
  scene.addJob({ shard: 1, from: 'n3', to: 'n5', rule: 'spread' });
  const page = await scene.show(await open('#/users'));
  await rows(page).nth(1).getByText(/^114\s\/s$/).waitFor();

  assert.deepEqual(await tiles(rows(page).first()), ['n1 leads', 'n2 follows', 'n3 follows', 'n5 catches up']);
  assert.deepEqual((await rows(page).locator('small').allInnerTexts()).map((text) => text.trim()),
    ['below <img src=x>', 'from <img src=x> to below m', 'from m to below (hidden)', 'from (hidden)']);
  assert.equal(await rows(page).first().getByRole('button').count(), 0);
  await page.getByRole('row', { name: /Move shard 1 from n3 to n5.*spread.*Copying the data 1.0\sGiB of 4.0\sGiB/ })
    .waitFor();
  await page.getByText('Prefixes that are never split: 1').click();
  await page.getByText('\\xff\\x00').waitFor();
  await page.getByRole('link', { name: 'Largest' }).click();
  await eventually(async () => assert.deepEqual(await rows(page).locator('b').allInnerTexts(), ['4', '2', '3', '1']));
  await assertAccessible(page);
});

test('the new shard of a merge is no outage while it starts', async ({ server, open }) => {
  const scene = new Scene(3, ['m']);
  const merged = Object.assign(scene.status.shards[1], { leader: null, starting: true });
  ['behind', 'missing', 'opening'].forEach((state, i) => (merged.replicas[i].state = state));
  scene.addJob({ kind: 'merge', step: 'link', shard: 7, partner: 8, child: 2 });
  const page = await scene.show(await open('#/users'));
  await says(page, 'Job 1 is starting shard 2.');
  await page.getByRole('row', { name: /Merge shards 7 and 8.*Starting the new shard/ }).waitFor();
  assert.equal(await problems(page).count(), 0);
  assert.doesNotMatch((await tiles(rows(page).nth(1))).join(), /lost/);

  const cluster = { ...await server.json('/v1/cluster'), sharded: true };
  await page.route(/v1\/cluster\?/, (route) => route.fulfill({ json: cluster }));
  await page.getByRole('link', { name: 'Overview' }).click();
  await says(page, 'The server is healthy.');

  delete merged.starting;
  await page.getByRole('link', { name: 'Shards', exact: true }).click();
  await says(page, 'Shard 2 has no leader, so its keys are unavailable.');
});

test('Shards shows merges, reasons, pins and retired shards, and begins and cancels a merge', async ({ open }) => {
  const scene = new Scene(4, ['d', 'h', 'm', 't']);
  const { shards } = scene.status;
  shards[3].pinned = true;
  scene.status.retired = [{ ...structuredClone(shards[2]), id: 7, mergedInto: 3, note: 'a backup <b>holds</b> it' }];
  scene.status.retired[0].replicas[1].state = 'missing';
  const ended = new Date().toISOString();
  scene.addJob({ kind: 'split', step: 'done', ended, shard: 3, child: null, at: { key: 'm' } });
  scene.addJob({ kind: 'split', step: 'done', ended, shard: 4, child: 5, at: { key: 't' }, rule: 'size',
    reason: 'it has 17 GiB, and the limit is 16 GiB' });
  const merge = scene.addJob({ kind: 'merge', step: 'copy', shard: 2, partner: 1, child: 8, rule: 'merge' });
  const page = await scene.show(await open('#/users'));
  const row = (name) => page.getByRole('row', { name });

  await row(/Merge shards 2 and 1 into shard 8.*Copying the smaller shard 1.0\sGiB of 4.0\sGiB/).waitFor();
  await row(/Split shard 4 at t.*size.*Because it has 17 GiB, and the limit is 16 GiB/).waitFor();
  await row(/Pin the boundary at m/).waitFor();
  await row(/^4 start pinned from m/).waitFor();
  await row(/^7 was merged into shard 3 It stays: a backup <b>holds<\/b> it. n3, n4 \(lost\), n1 4.0\sGiB/).waitFor();
  assert.equal(await rows(page).filter({ hasText: 'job 3' }).count(), 2);
  await assertAccessible(page);

  const partners = (dialog) => dialog.locator('option').evaluateAll((all) => all.map(({ value }) => value));
  const dialog = await openDialog(page, 'Merge: shard 4');
  assert.deepEqual(await partners(dialog), ['3', '5']);
  await dialog.getByLabel('With').selectOption('5');
  assert.equal(await command(dialog), 'varve shards merge 4 5');
  await submit(dialog, 'Merge');
  assert.deepEqual(await partners(await openDialog(page, 'Merge: shard 3')), ['4']);
  await page.keyboard.press('Escape');

  merge.step = 'write';
  await row(/Writing the merge/).waitFor();
  await (await openDialog(page, 'Cancel: job 3')).getByText('both shards keep their keys').waitFor();
  await submit(dialog, 'Cancel the merge');
  assert.deepEqual(scene.changes, ['POST merge?shard=4&with=5', 'POST cancel?job=3']);
  merge.step = 'link';
  await row(/Starting the new shard/).waitFor();
  assert.equal(await page.getByRole('button', { name: 'Cancel: job 3' }).count(), 0);
});

test('Shards lists 480 shards on 30 nodes in parts, and offers no change without admin', async ({ server, open }) => {
  const scene = new Scene(30, Array.from({ length: 479 }, (_, i) => `key/${1000 + i}`));
  scene.silence('n7');
  const secret = await server.addUser('max', [{ monitor: true }]);
  const page = await scene.show(await open('#/users', { secret }));
  await says(page, '48 shards have a replica on n7, which is away.');
  assert.equal(await rows(page).count(), 50);

  await page.getByRole('link', { name: '451–480' }).click();
  await rows(page).last().getByText('from key/1478').waitFor();
  await page.getByText('Changing the shards needs the right admin').waitFor();
  assert.equal(await page.locator('#page').getByRole('button').count(), 0);
});

test('Shards names lost replicas and missing leaders, and proposes a node in the lost zone', async ({ open }) => {
  const scene = new Scene(6, ['g', 'n']);
  scene.silence('n2');
  scene.status.nodes[5].roomBytes = 0;
  const page = await scene.show(await open('#/users'));
  await says(page, 'Shards 1 and 2 have a replica on n2, which is away.');
  await problems(page).getByText(/One more failure can stop a shard.*The balancer does that in 7\smin/).waitFor();

  scene.status.balancer.obstacles.push({ cause: 'no-target', node: 'n2', text: "No node fits. Run 'varve <b>'." });
  await problems(page).getByText('The balancer cannot do that now.').waitFor();
  assert.equal(await problems(page).locator('code').innerText(), 'varve <b>');
  scene.status.balancer.obstacles.pop();

  const dialog = await openDialog(page, 'Move shard 1: from n2');
  assert.equal(await command(dialog), 'varve shards move 1 --from=n2 --to=n5');
  const targets = dialog.locator('select').last().locator('option');
  assert.deepEqual(await targets.evaluateAll((all) => all.map(({ value }) => value)), ['n5', 'n4', '']);
  await assertAccessible(page);
  await dialog.getByLabel('From').selectOption('');
  await submit(dialog, 'Move');
  assert.deepEqual(scene.changes, ['POST move?shard=1&to=n5']);

  scene.silence('n1');
  Object.assign(scene.status.shards[2].replicas[2], { state: 'failed', trouble: 'the disk has failed' });
  await says(page, 'Shard 1 has no leader, so its keys are unavailable. And 3 more problems.');
  await problems(page).getByText('varve doctor names the remedy.').waitFor();
  await problems(page).getByText('Shard 3 has lost its replica on n5: the disk has failed.').waitFor();
  assert.deepEqual(await tiles(rows(page).first()), ['n1 is away', 'n2 is away', 'n3 waits for a leader']);
  assert.equal(await problems(page).getByRole('button', { name: 'Move shard 1' }).count(), 0);
});

test('Shards names a range without a shard, gives the remedies of doctor, and sums all files', async ({ open }) => {
  const scene = new Scene(3, ['<b>m']);
  const { status } = scene;
  status.retired = [{ ...status.shards.pop(), mergedInto: 3, note: null }];
  status.gaps = [{ start: { key: '<b>m' }, end: null }];
  status.shards[0].leader = null;
  scene.findings = [['shard-gap', "Run 'varve shards recover --all'."], ['shard-no-leader', "Run 'varve restore'."]]
    .map(([id, remedy]) => ({ id, severity: 'error', node: null, message: 'Broken.', remedy }));
  const page = await scene.show(await open('#/users'));

  await says(page, 'A range has no shard, so its keys are unavailable: from <b>m. And 1 more problem.');
  await eventually(async () => assert.deepEqual(await problems(page).locator('.muted code').allInnerTexts(),
    ['varve shards recover --all', 'varve restore']));
  await page.getByText(/^9.0\sGiB$/).waitFor();
  await assertAccessible(page);

  status.shards = [];
  status.gaps[0].start = null;
  await says(page, 'A range has no shard, so its keys are unavailable: all keys.');
});

test('Shards promises no repair that cannot happen', async ({ open }) => {
  const page = await open('#/users');
  /** Shard 1 is on n1 to n3, and n1 to n5 vote in the root. */
  function remedies(nodeCount, silent, change = () => {}) {
    const scene = new Scene(nodeCount, []);
    scene.setLoad([0]);
    scene.status.nodes.forEach((node, i) => (node.votes = i < 5));
    for (const id of silent) scene.silence(id);
    change(scene.status, scene.status.shards[0]);
    return page.evaluate(async ([status, window]) => {
      const [{ Actions }, { ShardLoad }, { troubles }] = await Promise.all(['actions', 'load', 'troubles']
        .map((name) => import(`./pages/shards/${name}.js`)));
      return troubles(new Actions(status, new ShardLoad([{ windows: [window] }])))
        .flatMap(({ remedy }) => remedy).filter((part) => typeof part === 'string').join(' ');
    }, [scene.status, scene.window]);
  }
  const wipe = (_, shard) => {
    shard.leader = null;
    shard.replicas.forEach((replica, i) => (replica.state = i ? 'missing' : 'behind'));
  };

  assert.match(await remedies(9, ['n3']), /The balancer does that in/);
  for (const [found, expected] of [
    [await remedies(9, ['n2', 'n3']), /without a leader cannot be moved or replaced/],
    [await remedies(5, ['n3', 'n4']), /more than a third/],
    [await remedies(12, ['n3', 'n4', 'n5']), /too few voters of the root/],
    [await remedies(9, ['n3'], ({ nodes }) => nodes.forEach((node) => (node.roomBytes = 2 ** 34))), /enough room/],
    [await remedies(9, [], wipe), /only when the shard and the root have leaders/],
  ]) {
    assert.match(found, expected);
    assert.doesNotMatch(found, /The balancer does that|by itself/);
  }
  assert.doesNotMatch(await remedies(9, [], wipe), /Bring back|Start/);
});

test('Shards proposes to split a busy shard where its load halves, but not a busy key', async ({ open }) => {
  const scene = new Scene(3, ['m']);
  scene.setLoad([50, 950], { key64: btoa('user\xff') });
  const page = await scene.show(await open('#/users'));
  await says(page, 'Shard 2 gets 95 % of all requests.');

  const dialog = await openDialog(page, 'Split: shard 2', problems(page));
  assert.equal(await command(dialog), 'varve shards split --key-encoding=hex 75736572ff');
  await submit(dialog, 'Split');
  await (await openDialog(page, 'Split: shard 1')).getByRole('textbox').fill('m');
  await press(dialog, 'Split');
  await dialog.getByText('This key is not in shard 1.').waitFor();
  await dialog.getByRole('textbox').fill('');
  await submit(dialog, 'Split');
  assert.deepEqual(scene.changes, ['POST split?key=user%FF', 'POST split?shard=1']);

  const split = scene.addJob({ kind: 'split', step: 'trim', shard: 2, child: 3 });
  await problems(page).getByText('This figure is from before its split.').waitFor();
  Object.assign(split, { step: 'done', ended: split.started });
  scene.setLoad([50, 950]);
  await problems(page).getByText('Most of them go to one key or kept prefix').waitFor();
  scene.window.keys.push({ ...scene.window.shards[1], name: 'user:<b>', reads: 9000 });
  await problems(page).getByText('The key user:<b> gets most of them').waitFor();
  assert.equal(await problems(page).getByRole('button').count(), 0);
});

test('Shards calls a shard busy by the rule of doctor', async ({ open }) => {
  const page = await open('#/users');
  function tones(nodes, rates, middle = { key: 'x' }) {
    const scene = new Scene(nodes, ['m'].slice(0, rates.length - 1));
    scene.setLoad(rates, middle);
    return page.evaluate(async ([status, window]) => {
      const [{ Actions }, { ShardLoad }, { troubles }] = await Promise.all(['actions', 'load', 'troubles']
        .map((name) => import(`./pages/shards/${name}.js`)));
      return troubles(new Actions(status, new ShardLoad([{ windows: [window] }]))).map(({ tone }) => tone || 'note');
    }, [scene.status, scene.window]);
  }

  assert.deepEqual(await tones(3, [210, 790]), []);
  assert.deepEqual(await tones(3, [190, 810]), ['note']);
  assert.deepEqual(await tones(3, [0, 99]), []);
  assert.deepEqual(await tones(3, [0, 2000]), ['warn']);
  assert.deepEqual(await tones(3, [0, 2000], null), ['note']);
  assert.deepEqual(await tones(3, [2000]), []);
  assert.deepEqual(await tones(4, [2000]), ['warn']);
});

test('Shards notices a move without progress, and shows what holds up the balancer', async ({ open }) => {
  const scene = new Scene(4, ['m']);
  const job = scene.addJob({ shard: 1, from: 'n3', to: 'n4', note: "node 'n4' reports: no space" });
  const page = await open('#/users');
  await scene.show(page);
  await rows(page).first().waitFor();
  await page.clock.setFixedTime(Date.now() + 300_000);
  await says(page, /^Job 1 has made no progress for at least \d+\smin\.$/);
  await problems(page).getByText("from n3 to n4”. Last report: node 'n4' reports: no space.").waitFor();
  await submit(await openDialog(page, 'Cancel: job 1', problems(page)), 'Cancel the move');

  job.kind = 'refill';
  await problems(page).getByRole('button', { name: 'Move shard 1: from n4' }).waitFor();
  job.doneBytes++;
  await says(page, 'Each shard has a leader, and no replica is lost.');
  scene.status.shards[0].replicas[2].state = 'fetching';
  await says(page, 'Shard 1 has lost its replica on n3.');
  scene.status.shards[0].replicas[2].state = 'follower';
  scene.status.shards[1].replicas.pop();
  await says(page, 'Shard 2 has fewer than 3 replicas.');
  scene.status.shards[1].replicas.push(scene.status.shards[0].replicas[0]);
  Object.assign(scene.status.balancer, { paused: true, obstacles: [{ cause: 'paused', text: 'Shard 2 is too big.' }] });
  await says(page, 'Shard 2 is too big.');
  await submit(await openDialog(page, 'Resume: the balancer', problems(page)), 'Resume');
  assert.deepEqual(scene.changes, ['POST cancel?job=1', 'POST balancer?paused=false']);
});

test('with shards, the first sentence of Overview goes by their replicas', async ({ open }) => {
  const page = await open('#/users');
  function sentence(silent, leader = 'n6', target = null) {
    const scene = new Scene(6, ['m']);
    if (target) {
      scene.status.shards[0].replicas.push({ node: target, state: 'fetching' });
      scene.addJob({ shard: 1, from: 'n1', to: target });
    }
    for (const id of silent) scene.silence(id);
    const members = scene.status.nodes.map(({ id, answers }) => ({ id, reachable: answers, voter: true }));
    return page.evaluate(async ([status, { shards, jobs }]) =>
      (await import('./pages/overview/health.js')).health(status, [], shards, jobs)[1],
    [{ cluster: 'c', sharded: true, leader, members }, scene.status]);
  }

  assert.equal(await sentence([]), 'The cluster is healthy: 6 nodes and 2 shards.');
  assert.equal(await sentence(['n1']), 'n1 does not answer. Writes go on; one more failure can stop a shard.');
  // The target of a move does not count in the majority yet.
  assert.match(await sentence(['n1'], 'n6', 'n5'), /Writes go on; one more failure/);
  assert.match(await sentence(['n5'], 'n6', 'n5'), /Writes go on; 2 more failures/);
  assert.equal(await sentence(['n1', 'n2']),
    'n1 and n2 do not answer. Shard 1 has no leader, so its keys are unavailable.');
  assert.equal(await sentence([], null), 'The root has no leader, so changes of users, members and shards wait.');
});

test('Cluster names the shard whose replicas differ', async ({ server, open }) => {
  const cluster = { ...await server.json('/v1/cluster'), cluster: 'c', sharded: true };
  const group = (equal) => ({ equal, revision: 9, nodes: [{ id: 'n1', entries: 1, digest: 'ab', trouble: null }],
    differences: equal ? [] : [{ id: 'n3', start: '006b31', end: '006b39' }] });
  const page = await open('#/users');
  await page.route(/v1\/cluster\?/, (route) => route.fulfill({ json: cluster }));
  await page.route(/cluster\/digests/, (route) => route.fulfill({ json: {
    ...group(true), equal: false, shards: [{ shard: 1, ...group(true) }, { shard: 2, ...group(false) }],
  } }));
  await page.getByRole('link', { name: 'Cluster' }).click();

  await page.getByText('The nodes differ.').waitFor();
  assert.deepEqual(await page.getByRole('heading', { level: 3 }).allInnerTexts(), ['Shard 2']);
  await page.getByText('n3 differs from key 006b31').waitFor();
});
