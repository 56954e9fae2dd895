import assert from 'node:assert/strict';
import { assertAccessible, eventually, test } from '../harness/index.js';

test.both('Overview shows health, charts, nodes and findings', async ({ server, open }) => {
  const page = await open();
  const requests = page.locator('section', { hasText: 'Requests per second' });
  await eventually(async () => {
    await server.put('app/a', '1');
    return /Puts (?!0\s)\d/.test(await requests.innerText());
  });
  await page.waitForRequest(/history.*after=\d+/);

  assert.equal(await page.locator('canvas').count(), 9);
  assert.equal(await page.getByRole('table', { name: 'Nodes' }).getByRole('row').count(), server.nodes.length + 1);
  await eventually(async () => {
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

test.cluster('Overview names a follower that has stopped, until it is back', async ({ server, open }) => {
  const leader = await server.leader();
  const follower = server.nodes.find((node) => node !== leader);
  follower.signal('SIGSTOP');
  const page = await open('', { node: leader });
  const missing = page.getByText(`No data from ${follower.id}`);
  await missing.waitFor();
  await page.getByRole('row', { name: follower.id }).getByText('unreachable', { exact: true }).waitFor();
  assert.doesNotMatch(await page.locator('.health').innerText(), /healthy/);

  follower.signal('SIGCONT');
  await missing.waitFor({ state: 'hidden' });
});
