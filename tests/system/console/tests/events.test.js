// Events: their page, and their marks on the overview.
import assert from 'node:assert/strict';
import { paste } from '../harness/actions.js';
import { assertAccessible, escaped, eventually, test } from '../harness/index.js';

const rows = (page, name = 'Events') => page.getByRole('table', { name, exact: true }).locator('tbody tr');
const since = (time) => `#/events?from=${new Date(time).toISOString()}`;

const event = (time, more) => ({
  time: new Date(time).toISOString(), kind: 'start', action: 'clean', node: 'node1', user: null, range: null, count: 1,
  warning: false, message: 'node1 started.', ...more,
});

test.both('Events shows who deleted which keys, as text and by the rights of the reader', async ({ server, open }) => {
  const start = Date.now();
  const secret = await server.addUser('cleaner', [{ write: '<img' }, { monitor: true }]);
  await server.call('DELETE', `/v1/keys?prefix=${escaped('<img src=x>\u202e/')}`, { secret });
  const page = await open(since(start));
  const deleted = 'Keys that begin with <img src=x>\\u{202e}/';
  await rows(page).filter({ hasText: deleted }).getByText('By cleaner').waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  await assertAccessible(page);

  await page.getByRole('main').getByRole('link', { name: 'Users' }).click();
  await eventually(async () =>
    assert.deepEqual([...new Set(await rows(page).locator('.badge').allTextContents())], ['user']));
  await page.locator('summary').click();
  assert.match(await paste(server, page.getByRole('main'), 'varve'), /cleaner/);
  await page.getByLabel('To', { exact: true }).fill('2020-01-01T00:00:01');
  await page.getByText('No event matches.').waitFor();

  const watcher = await open(since(start), { secret: await server.addUser('watcher', [{ monitor: true }]) });
  await rows(watcher).getByText('Keys that you may not read').first().waitFor();
  assert.doesNotMatch(await watcher.getByRole('main').innerText(), /<img/);
});

test('Events goes back page by page', async ({ open }) => {
  const page = await open('#/users');
  const all = Array.from({ length: 150 }, (_, i) => event(1798020000_000 + 1000 * i, { message: `event ${i}` }));
  await page.route(/admin\/events/, (route) => {
    const query = new URL(route.request().url()).searchParams;
    const events = all.filter(({ time }) => time <= (query.get('to') ?? '9'));
    return route.fulfill({ json: { events: events.slice(-query.get('limit')), more: events.length > 100 } });
  });
  await page.getByRole('link', { name: 'Events' }).click();
  await rows(page).first().getByText('event 149').waitFor();

  await page.getByRole('link', { name: 'Older' }).click();
  await rows(page).last().getByText('event 0').waitFor();
  await rows(page).first().getByText('event 50').waitFor();
  assert.equal(await page.getByRole('link', { name: 'Older' }).count(), 0);
  await page.getByRole('link', { name: 'Newest' }).click();
  await rows(page).first().getByText('event 149').waitFor();
});

test('a chart marks an event, shows its text under the pointer, and leads to it', async ({ open }) => {
  const page = await open('#/users');
  const times = Array.from({ length: 1440 }, (_, i) => 1798020000 + 60 * i);
  const lost = event(times[720] * 1000, { kind: 'election', warning: true, message: '<b>n1</b> was lost.' });
  await page.route(/admin\/history/, (route) => route.fulfill({ json: { missing: [], nodes: [
    { node: 'node1', times, series: [] }] } }));
  await page.route(/admin\/events/, (route) => route.fulfill({
    json: { events: /kind=user/.test(route.request().url()) ? [] : [lost], more: false },
  }));
  await page.evaluate(() => (location.hash = '#/overview?period=1d'));
  const errors = page.locator('.chart', { hasText: 'Errors per second' });
  await eventually(() => errors.locator('canvas').evaluate((canvas) => {
    const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    return data.some((red, i) => i % 4 === 0 && red === 0xb3 && data[i + 1] === 0x26); // The colour of failures.
  }));

  await errors.locator('.u-over').hover();
  await errors.getByText(`22:00:00 ${lost.message}`).waitFor();
  assert.equal(await page.locator('.tip:visible').count(), 1);
  await errors.locator('.u-over').click();
  await rows(page).getByText(lost.message).waitFor();
  assert.equal(await page.getByLabel('From', { exact: true }).inputValue(), '2026-12-23T21:55');
});

test.cluster('after two leaders died, Overview says so and leads to both', async ({ server, open }) => {
  const start = Date.now();
  const killed = [];
  for (let i = 0; i < 2; i++) {
    const leader = await server.leader();
    await leader.kill();
    killed.push(leader.id);
    await server.leader();
    await server.ready();
  }
  const page = await open();
  await page.getByText(/In the last day: \d+ lost leaders, \d+ unclean restarts/).waitFor();
  await rows(page, 'Recent events').first().waitFor();

  await page.getByRole('link', { name: 'Show what happened' }).click();
  await eventually(async () => {
    const failures = await rows(page).filter({ has: page.locator('.failure') }).allInnerTexts();
    const recent = failures.filter((text) => Date.parse(`${text.slice(0, 19)}Z`) >= start - 1000);
    for (const id of killed) assert.ok(recent.some((text) => text.includes(`${id} fell silent`)), String(failures));
  });
});
