import assert from 'node:assert/strict';
import { assertAccessible, eventually, test } from '../harness/index.js';

/** The answer of a single server whose history has one time. */
const history = (values) => ({ missing: [], nodes: [{
  node: 'node1', times: [1798020000],
  series: Object.entries(values).map(([name, value]) => ({ name, values: [value] })),
}] });

test.both('Overview shows health, charts, nodes and findings', async ({ server, open }) => {
  const page = await open();
  const requests = page.locator('section', { hasText: 'Requests per second' });
  await eventually(async () => {
    await server.put('app/a', '1');
    return /Puts (?!0\s)\d/.test(await requests.innerText());
  });
  await page.waitForRequest(/history.*after=\d+/);

  assert.equal(await page.locator('canvas').count(), 10);
  await eventually(async () => {
    assert.equal(await page.getByRole('table', { name: 'Nodes' }).getByRole('row').count(), server.nodes.length + 1);
    const { findings } = await server.json('/v1/admin/findings?nodes=all');
    assert.equal(await page.locator('.finding').count(), findings.length);
    assert.equal(/is healthy/.test(await page.locator('.health').innerText()),
      findings.every(({ severity }) => severity === 'note'));
  });
  await assertAccessible(page);

  const day = page.waitForResponse(/history.*period=1d/);
  await page.getByRole('link', { name: '1 day' }).click();
  assert.ok((await day).ok());
});

test('the worst finding is the first sentence of Overview, and has its remedy', async ({ open }) => {
  const page = await open('#/cluster');
  const finding = { id: 'slow-disk', severity: 'warning', node: 'node1', message: 'An fsync takes <b>85 ms</b>.' };
  await page.route(/findings/, (route) => route.fulfill({
    json: { findings: [{ ...finding, remedy: "Check the node's disk with 'iostat -x 1'." }], nodes: [] },
  }));
  await page.getByRole('link', { name: 'Overview' }).click();

  await page.getByRole('status').getByText(finding.message).waitFor();
  await page.getByRole('button', { name: 'Show the remedy' }).press('Enter');
  assert.deepEqual(await page.locator('.finding code').allInnerTexts(), ['iostat -x 1']);
});

test('Overview warns of an unfinished move from Redis', async ({ server, open }) => {
  const state = '@redis-db/move/all//slots';
  await server.put(state, 'a position');
  await server.put('@redis-db/move/all//finished', 'finished');
  await server.put('@redis-db/move/all//replica-1f', 'b:6379 a:6379 id');
  const page = await open();
  const finding = page.locator('.finding', { hasText: 'A move from Redis is not finished' });
  assert.equal(await finding.locator('code').innerText(), 'varve import --follow');
  assert.doesNotMatch(await page.locator('.health').innerText(), /is healthy/);

  await server.call('DELETE', `/v1/key?key=${encodeURIComponent(state)}`);
  await finding.waitFor({ state: 'detached' });
});

test('Overview names a flooded key and its senders, while the flood lasts', async ({ server, open }) => {
  const page = await open('#/cluster');
  let requests = 1000;
  const load = (name, reads) => ({ ...name, reads, writes: 0, readBytes: 0, writtenBytes: 0 });
  let key = { name: 'hot/<i>' };
  let total = 10_000;
  await page.route(/admin\/history/, (route) => route.fulfill({ json: history({ requests }) }));
  await page.route(/admin\/top/, (route) => route.fulfill({ json: { missing: [], nodes: [{ node: 'node1', windows: [{
    ...load({ coveredMillis: 10_000 }, total), keys: [load({ name: 'cold' }, 300), load(key, 9700)],
    users: [load({ name: 'app' }, 9800), load({ name: 'ops' }, 200)],
    clients: [load({ name: '10.0.0.7' }, 9900)],
  }] }] } }));
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByText('The key hot/<i> gets 97 % of all requests. Possible senders: user app, client 10.0.0.7.')
    .waitFor();

  total = 20_000;
  await page.reload();
  await page.getByText('Possible senders: user app, client 10.0.0.7, or several smaller ones.').waitFor();

  total = 10_000;
  key = { hidden: true };
  await page.reload();
  const note = page.getByText('A key that you may not read gets 97 % of all requests.');
  await note.waitFor();
  assert.equal(await note.getByRole('link', { name: 'Show the load' }).evaluate((a) => a.href),
    `${server.url}/console/#/load`);
  await assertAccessible(page);
  requests = 0;
  await note.waitFor({ state: 'hidden' });
});

test('Overview and Cluster show the lag that a node reports itself', async ({ server, open }) => {
  const page = await open('#/keys');
  const cluster = await server.json('/v1/cluster');
  cluster.members[0].lag = 10;
  await page.route(/v1\/cluster\?/, (route) => route.fulfill({ json: cluster }));
  await page.route(/admin\/history/, (route) => route.fulfill({ json: history({ lag: 777 }) }));

  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('table', { name: 'Nodes' }).getByRole('cell', { name: '777', exact: true }).waitFor();
  await page.getByRole('link', { name: 'Cluster' }).click();
  await page.getByRole('list', { name: 'Nodes' }).getByText('777', { exact: true }).waitFor();
});

test('the first sentence of Overview says what silent nodes mean for writes', async ({ open }) => {
  const page = await open('#/users');
  // A capital letter answers. V is a voter, L a learner, and U a node that has never answered.
  const sentence = (nodes, leader = 'n1') => page.evaluate(async ([letters, leads]) => {
    const { health } = await import('./pages/overview/health.js');
    const members = [...letters].map((letter, i) => ({
      id: `n${i + 1}`, reachable: letter < 'a', voter: /v/i.test(letter), role: letter === 'u' ? 'unknown' : 'follower',
    }));
    return health({ cluster: 'c', leader: leads, members }, [])[1];
  }, [nodes, leader]);

  assert.equal(await sentence('VVVVv'), 'n5 does not answer. Writes go on; 2 more failures stop them.');
  assert.equal(await sentence('VVVvv'), 'n4 and n5 do not answer. Writes go on; one more failure stops them.');
  assert.equal(await sentence('VVVl'), 'n4 does not answer. Writes go on; 2 more failures stop them.');
  assert.equal(await sentence('VVu'), 'n3 does not answer. Writes go on; one more failure stops them.');
  assert.equal(await sentence('Vvv'), 'n2 and n3 do not answer. Too few voters are left, so writes stop.');
  assert.equal(await sentence('Vvv', null),
    'n2 and n3 do not answer. The cluster has no leader, so it takes no writes.');
});

test.cluster('Overview names a follower that has stopped, until it is back', async ({ server, open }) => {
  const leader = await server.leader();
  const follower = server.nodes.find((node) => node !== leader);
  follower.signal('SIGSTOP');
  const page = await open('', { node: leader });
  const missing = page.getByText(`No data from ${follower.id}`);
  await missing.waitFor();
  await page.getByRole('row', { name: follower.id }).getByText('unreachable', { exact: true }).waitFor();
  await page.locator('.health')
    .getByText(`${follower.id} does not answer. Writes go on; one more failure stops them.`).waitFor();
  await server.redisAll(Array(20).fill(['INCR', 'n']), { node: leader });
  await page.locator('.chart', { hasText: 'Lag in log entries' })
    .getByText(new RegExp(`^${follower.id} [1-9]`)).waitFor();

  follower.signal('SIGCONT');
  await missing.waitFor({ state: 'hidden' });
});
