// The page Keys: its tree, and each of its actions.
import assert from 'node:assert/strict';
import { openDialog, paste, press, submit } from '../harness/actions.js';
import { assertAccessible, escaped, eventually, test } from '../harness/index.js';

const names = (page) => page.getByRole('table', { name: 'Keys' }).getByRole('link').allTextContents();
const lists = (page, expected) => eventually(async () => assert.deepEqual(await names(page), expected));
const follow = (page, name) => page.getByRole('main').getByRole('link', { name, exact: true }).click();
const shows = (page, text) => eventually(async () =>
  assert.equal(await page.getByRole('group', { name: 'Value' }).textContent(), text));
const timeLeft = async (server, key) =>
  Number((await server.call('GET', `/v1/key?key=${escaped(key)}`)).headers['varve-expires-in'] ?? 0);

/** Does something that sends a put, and returns when the dialog has shown its refusal. */
async function refused(page, act) {
  const [answer] = await Promise.all([page.waitForResponse((each) => each.request().method() === 'PUT'), act()]);
  assert.equal(answer.status(), 412);
  await page.locator('dialog fieldset:enabled').getByRole('button', { name: 'Replace' }).waitFor();
}

const HOUR_MS = 3600_000;

test.both('creates, edits, expires and deletes a key', async ({ server, open }) => {
  const page = await open('#/keys');
  let dialog = await openDialog(page, 'New key');
  await dialog.getByLabel('Key', { exact: true }).fill('app/city');
  await dialog.getByLabel('Value').fill('Turku');
  await dialog.getByLabel('Expires in').fill('2h');
  await submit(dialog, 'Save');
  await shows(page, 'Turku');
  await lists(page, ['city']);
  const first = await timeLeft(server, 'app/city');
  assert.ok(first > HOUR_MS);

  dialog = await openDialog(page, 'Edit');
  await dialog.getByLabel('Value').fill('Oulu');
  await submit(dialog, 'Save');
  await shows(page, 'Oulu');
  assert.equal(Math.round(await timeLeft(server, 'app/city') / HOUR_MS), 2, 'an edit keeps the expiry');

  for (const [text, hours] of [['5h', 5], ['', 0]]) {
    dialog = await openDialog(page, 'Set expiry');
    await dialog.getByLabel('Expires in').fill(text);
    await submit(dialog, 'Set expiry');
    assert.equal(Math.round(await timeLeft(server, 'app/city') / HOUR_MS), hours);
  }
  assert.equal(String(await server.get('app/city')), 'Oulu');

  await submit(await openDialog(page, 'Delete'), 'Delete');
  await page.getByText('No key begins with this prefix.').waitFor();
  assert.equal(await server.get('app/city'), null);
});

test.both('a conflict shows both versions, and saves nothing', async ({ server, open }) => {
  await server.put('city', 'Turku');
  const page = await open('#/keys?key=city');
  let dialog = await openDialog(page, 'Edit');
  await dialog.getByLabel('Value').fill('mine');
  await server.put('city', 'theirs', { ttl: '3h' });
  await press(dialog, 'Save');

  assert.equal(await dialog.getByRole('group', { name: 'Stored version' }).textContent(), 'theirs');
  assert.equal(await dialog.getByLabel('Value').inputValue(), 'mine');
  assert.equal(String(await server.get('city')), 'theirs');
  if (!server.secret) await assertAccessible(page);
  await refused(page, () => press(dialog, 'Save'));
  await submit(dialog, 'Replace');
  assert.equal(String(await server.get('city')), 'mine');
  assert.equal(Math.round(await timeLeft(server, 'city') / HOUR_MS), 3);

  dialog = await openDialog(page, 'New key');
  await dialog.getByLabel('Key', { exact: true }).fill('city');
  await press(dialog, 'Save');
  assert.equal(await dialog.getByRole('group', { name: 'Stored version' }).textContent(), 'mine');
  assert.equal(String(await server.get('city')), 'mine');
});

test.both('an edit of a key that is gone asks for an expiry', async ({ server, open }) => {
  await server.put('lock', 'ann', { ttl: '3h' });
  const dialog = await openDialog(await open('#/keys?key=lock'), 'Edit');
  const [keeps, expiry] = [dialog.getByText('The key keeps its expiry.'), dialog.getByLabel('Expires in')];
  assert.deepEqual([await keeps.isVisible(), await expiry.isVisible()], [true, false]);
  await server.call('DELETE', '/v1/key?key=lock');
  await press(dialog, 'Save');

  await dialog.getByText('the key is gone').waitFor();
  assert.deepEqual([await keeps.isVisible(), await expiry.isVisible()], [false, true]);
  await expiry.fill('2h');
  await submit(dialog, 'Save');
  assert.equal(Math.round(await timeLeft(server, 'lock') / HOUR_MS), 2);
});

test.both('deletes a prefix after showing the count', async ({ server, open }) => {
  await server.putAll({ 'tmp/a': '1', 'tmp/b/c': '2', tmp2: '3' });
  await server.redis('SADD', 'tmp/set', 'x');
  const page = await open('#/keys?prefix=tmp/');
  const dialog = await openDialog(page, 'Delete prefix');
  await dialog.getByText('3 keys will be deleted').waitFor();
  if (!server.secret) await assertAccessible(page);
  await submit(dialog, 'Delete');

  await lists(page, ['tmp2']);
  assert.equal(await page.getByRole('button', { name: 'Delete prefix' }).count(), 0, 'not for all keys');
});

test('Delete prefix asks again if keys were added after its count', async ({ server, open }) => {
  await server.put('tmp/a', '1');
  const dialog = await openDialog(await open('#/keys?prefix=tmp/'), 'Delete prefix');
  await dialog.getByText('1 key will be deleted').waitFor();
  for (const [key, count] of [['tmp/b', 2], ['tmp/c', 3]]) {
    await server.put(key, '1');
    await press(dialog, 'Delete');
    await dialog.getByText(`The prefix has ${count} keys now`).waitFor();
  }
  assert.equal(String(await server.get('tmp/a')), '1');

  await submit(dialog, 'Delete anyway');
  assert.equal(await server.get('tmp/c'), null);
});

test('does not offer to delete a prefix that ends within the number of a database', async ({ server, open }) => {
  await server.putAll({ '@redis-db/1/a': '1', '@redis-db/12/a': '2' });
  const dialog = await openDialog(await open('#/keys?prefix=@redis-db/1'), 'Delete prefix');
  await dialog.getByText('Add a slash after the number').waitFor();
  assert.equal(await dialog.getByRole('button', { name: 'Delete' }).count(), 0);
});

test.both('walks the tree with sizes, searches, and goes back', async ({ server, open }) => {
  await server.putAll({ 'app/conf/a': 'x'.repeat(2038), 'app/user:1': '1', 'app/user:2': '22', city: 'Turku' });
  const page = await open('#/keys?separator=/');
  await lists(page, ['app/', 'city']);
  await follow(page, 'app/');
  await page.getByRole('row', { name: /^conf\/\s+1\s+2\.0\sKiB$/ }).waitFor();
  await page.getByRole('row', { name: /^user:2\s+12\sB$/ }).waitFor(); // With the key, as for a folder.
  await follow(page, 'user:2');
  await shows(page, '22');
  await shows(await open(new URL(page.url()).hash), '22');

  await page.goBack();
  await page.getByRole('region', { name: 'Chosen key' }).waitFor({ state: 'hidden' });
  await page.getByLabel('Search by prefix').fill('app/u');
  await lists(page, ['user:1', 'user:2']);
  await follow(page, ':');
  await lists(page, ['app/user:']);
  await page.goBack();
  await page.goBack();
  await lists(page, ['app/', 'city']);
  assert.equal(await page.getByLabel('Search by prefix').inputValue(), '');
});

test('folders end at a slash or a colon, unless one is chosen', async ({ server, open }) => {
  await server.putAll([...Array.from({ length: 150 }, (_, i) => [`app/orders:${i}`, '']), ['session:1', '']]);
  const page = await open('#/keys');
  await lists(page, ['app/', 'session:']);
  await page.getByRole('row', { name: /^session:\s+1\s/ }).waitFor();
  await follow(page, 'app/');
  await follow(page, 'orders:');
  await eventually(async () =>
    assert.deepEqual(await page.locator('.crumbs a').allTextContents(), ['All keys', 'app/', 'orders:']));

  await follow(page, 'All keys');
  await lists(page, ['app/', 'session:']);
  await follow(page, '/');
  await lists(page, ['app/', 'session:1']);
  await follow(page, 'Both');
  await lists(page, ['app/', 'session:']);
});

test('a stream shows its groups and newest entries, a sorted set its highest scores', async ({ server, open }) => {
  const numbers = Array.from({ length: 60 }, (_, i) => i);
  await server.redisAll([
    ...numbers.map((i) => ['XADD', 'stream', `${1798020000007 + 1000 * i}-0`, 'n', i]),
    ['XGROUP', 'CREATE', 'stream', '<b>mail', '0'],
    ['XREADGROUP', 'GROUP', '<b>mail', 'ann', 'COUNT', 3, 'STREAMS', 'stream', '>'],
    ['ZADD', 'zset', ...numbers.flatMap((i) => [i, `m${i}`])],
  ]);
  const page = await open('#/keys?key=stream');
  const begins = (name, expected) => eventually(async () => assert.deepEqual(
    await page.getByRole('table', { name }).getByRole('row').nth(1).getByRole('cell').allInnerTexts(), expected));
  await begins('Consumer groups', ['<b>mail', '57', '3', '1', '2026-12-23 10:00:02.007\n1798020002007-0']);
  await begins('Members', ['2026-12-23 10:00:59.007\n1798020059007-0', 'n 59']);

  await follow(page, 'zset');
  await begins('Members', ['m59', '59']);
  await follow(page, 'Next items');
  await begins('Members', ['m9', '9']);
  await follow(page, 'Lowest first');
  await begins('Members', ['m0', '0']);
});

test.both('shows Redis collections page by page, and other databases', async ({ server, open }) => {
  const jobs = Array.from({ length: 60 }, (_, i) => `job ${i}`);
  await server.redisAll([
    ['RPUSH', 'q:jobs', ...jobs], ['HSET', 'q:hash', 'name', Buffer.of(0xff)], ['SADD', 'q:set', 'red'],
    ['ZADD', 'q:zset', '12.5', 'ann'], ['XADD', 'q:stream', '1-1', 'city', 'Turku'],
    ['SELECT', 3], ['SET', 'user:7', 'Ann'],
  ]);
  const page = await open('#/keys');
  const has = (expected) => eventually(async () =>
    assert.deepEqual(await page.getByRole('table', { name: 'Members' }).getByRole('cell').allTextContents(), expected));
  await lists(page, ['@redis-db/', 'q:']);
  await page.getByLabel('Redis database').fill('3');
  await follow(page, 'user:');
  await follow(page, '7');
  await shows(page, 'Ann');
  assert.match(await page.getByRole('region', { name: 'Chosen key' }).textContent(), /Redis database3/);

  await follow(page, 'All keys');
  await follow(page, 'q:');
  assert.equal(await page.getByLabel('Redis database').inputValue(), '0');
  const cells = { hash: ['name', '\\xff'], set: ['red'], zset: ['ann', '12.5'], stream: ['1-1', 'city Turku'] };
  for (const [name, expected] of Object.entries({ ...cells, jobs: jobs.slice(0, 50) })) {
    await follow(page, name);
    await has(expected);
  }
  await follow(page, 'Next items');
  await has(jobs.slice(50));
  if (!server.secret) await assertAccessible(page);

  const dialog = await openDialog(page, 'Set expiry');
  await dialog.getByLabel('Expires in').fill('2h');
  await submit(dialog, 'Set expiry');
  assert.equal(Math.round(await server.redis('PTTL', 'q:jobs') / HOUR_MS), 2);
  assert.deepEqual(await server.redis('LRANGE', 'q:jobs', 0, -1), jobs);
  await submit(await openDialog(page, 'Delete'), 'Delete');
  await lists(page, ['hash', 'set', 'stream', 'zset']);
});

test.cluster('a user with rights on some prefixes gets a tree of these', async ({ server, open }) => {
  await server.putAll({ 'app/a/x': '1', 'app/b/x': '2', 'conf/x': '3', 'other/x': '4' });
  const secret = await server.addUser('app', [{ write: 'app/a/' }, { read: 'conf/' }]);
  const page = await open('#/keys', { secret, node: server.nodes[1] });
  await lists(page, ['app/', 'conf/']);
  await follow(page, 'app/');
  await lists(page, ['a/']);
  assert.equal(await page.getByRole('button', { name: 'Delete prefix' }).count(), 0);

  const dialog = await openDialog(page, 'New key');
  assert.equal(await dialog.getByLabel('Key', { exact: true }).inputValue(), 'app/a/');
  await submit(dialog, 'Cancel');
  await page.goto(`${server.nodes[1].url}/console/#/keys?key=conf/x`);
  await shows(page, '3');
  await page.getByText('Changing this key needs the right write').waitFor();
  await page.goto(`${server.nodes[1].url}/console/#/keys?key=other/x`);
  await page.getByText('This key needs the right read').waitFor();
  await page.getByText('This prefix needs the right read').waitFor();
});

test.both('an empty store shows how to put the first key', async ({ server, open }) => {
  const page = await open('#/keys');
  await page.getByRole('heading', { name: 'The store is empty' }).waitFor();
  await paste(server, page.getByRole('main'), server.secret ? 'curl' : 'varve');
  assert.equal(String(await server.get('hello')), 'world');
  await lists(page, ['hello']);
});

for (const [program, add] of [['curl', test.both], ['varve', test]]) {
  add(`the ${program} commands of Keys work when pasted`, async ({ server, open }) => {
    const folder = Buffer.from('-a \'b\'$(id)\n\xff/', 'latin1');
    const key = Buffer.concat([folder, Buffer.from('k&=%')]);
    const value = '-n "x" \\ %s `id` ä\n';
    await server.putAll([[key, 'old'], [folder, '1'], ['stays', '1']]);
    await server.redis('RPUSH', 'list', 'a');
    const page = await open(`#/keys?key=${escaped(key)}`);
    async function run(button, label, text, words) {
      const dialog = await openDialog(page, button);
      if (label) await dialog.getByLabel(label).fill(text);
      await paste(server, dialog, program, words);
      await submit(dialog, 'Cancel');
    }

    await run('Edit', 'Value', value);
    assert.equal(String(await server.get(key)), value);
    await page.getByRole('region', { name: 'Tree' }).locator('summary').click();
    assert.match(await paste(server, page.getByRole('region', { name: 'Tree' }), program), /k&=%|key64|6b263d25/);
    await run('Delete');
    assert.equal(await server.get(key), null);
    await run('Delete prefix', null, null, program === 'varve' ? '--yes' : '');
    assert.deepEqual([await server.get(folder), String(await server.get('stays'))], [null, '1']);

    await page.goto(`${server.url}/console/#/keys?key=list`);
    await page.getByRole('table', { name: 'Members' }).waitFor();
    await run('Set expiry', 'Expires in', '1h');
    assert.ok(await server.redis('PTTL', 'list') > 0);
  });
}

test('a return to a folder waits for its running count', async ({ server, open }) => {
  await server.put('app/a', '1');
  const page = await open('#/live');
  const held = [];
  await page.route(/admin\/usage\?limit/, (route) => void held.push(route));
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await follow(page, 'app/');
  await lists(page, ['a']);
  await follow(page, 'All keys');
  await lists(page, ['app/']);

  await eventually(() => held.length > 0);
  await held[0].continue();

  await page.getByText(/^1 key, /).waitFor();
  assert.equal(held.length, 1);
});

test('the search says how to find a key whose text looks like an escape', async ({ server, open }) => {
  await server.putAll({ 'a\\x41': '', aA: '' });
  const page = await open('#/keys');
  const hint = page.getByText('To search for that text itself, type \\x5cxNN.');
  await lists(page, ['aA', 'a\\x41']);
  assert.equal(await hint.isVisible(), false);
  await page.getByLabel('Search by prefix').fill('a\\x41');
  await lists(page, ['aA']);
  assert.equal(await hint.isVisible(), true);
  await page.getByLabel('Search by prefix').fill('a\\x5cx41');
  await lists(page, ['a\\x41']);
});

test('New key replaces an existing key only by the button Replace', async ({ server, open }) => {
  await server.put('city', 'Turku');
  await server.redis('SADD', 'set', 'x');
  const page = await open('#/keys');
  for (const key of ['city', 'set']) {
    const dialog = await openDialog(page, 'New key');
    await dialog.getByLabel('Key', { exact: true }).fill(key);
    for (let i = 0; i < 3; i++) await refused(page, () => page.keyboard.press('Enter'));
    await dialog.getByText('This key exists').waitFor();
    if (key === 'city') {
      assert.equal(String(await server.get(key)), 'Turku');
      await server.put(key, 'Oulu');
      await refused(page, () => press(dialog, 'Replace'));
      assert.equal(await dialog.getByRole('group', { name: 'Stored version' }).textContent(), 'Oulu');
      await refused(page, () => page.keyboard.press('Enter'));
    }
    await dialog.getByRole('textbox', { name: 'Value' }).fill('new');
    await submit(dialog, 'Replace');
    assert.equal(String(await server.get(key)), 'new');
  }
});

test('Set expiry has the present expiry in its field, and Enter keeps it', async ({ server, open }) => {
  await server.put('string', 'x', { ttl: '60h' });
  await server.redisAll([['SADD', 'set', 'x'], ['EXPIRE', 'set', 90 * 60]]);
  const page = await open('#/keys');
  for (const [key, text] of [['string', '60h'], ['set', '90m']]) {
    const deadline = await server.redis('PEXPIRETIME', key);
    await follow(page, key);
    await page.getByRole('heading', { name: key, exact: true }).waitFor();
    let dialog = await openDialog(page, 'Set expiry');
    assert.equal(await dialog.getByLabel('Expires in').inputValue(), text);
    await page.keyboard.press('Enter');
    await page.locator('dialog').waitFor({ state: 'detached' });
    assert.equal(await server.redis('PEXPIRETIME', key), deadline);

    dialog = await openDialog(page, 'Set expiry');
    await page.keyboard.type('7d');
    await submit(dialog, 'Set expiry');
    assert.equal(Math.round(await server.redis('PTTL', key) / HOUR_MS), 7 * 24);
  }
});

test('an expiry is shown in two units, and as a point in time', async ({ server, open }) => {
  await server.put('near', 'x', { ttl: '60h' });
  await server.put('far', 'x', { ttl: '100000000d' });
  const page = await open('#/keys?key=near');
  const fact = (name) => page.locator('dt', { hasText: name }).locator('+ dd');
  assert.equal(await fact('Time left').textContent(), '2\xa0d 12\xa0h');
  const shown = Date.parse(`${await fact('Expires at').textContent()}Z`);
  assert.equal(Math.round(Math.abs(shown - await server.redis('PEXPIRETIME', 'near')) / HOUR_MS), 0);
  await follow(page, 'far');
  await fact('Time left').getByText(/^100,000,000\sd$/).waitFor();
  assert.equal(await fact('Expires at').count(), 0);

  const texts = await page.evaluate(async (hour) => {
    const { duration, relative, timeLeft: left } = await import('./lib/format.js');
    return [left(45_000), left(90_000), left(hour - 100), left(1.5 * hour), left(24 * hour - 1000),
      relative(Date.now() + 60 * hour), duration(60 * hour), duration(2.5 * hour)].join().replaceAll('\xa0', ' ');
  }, HOUR_MS);
  assert.equal(texts, '45 s,1 min 30 s,1 h,1 h 30 min,1 d,in 2 d 12 h,2.5 d,2.5 h');
});

test('Delete prefix takes the prefix of the search field, also just after an edit', async ({ server, open }) => {
  await server.putAll({ 'app/a': '1', 'app/tmp/a': '2' });
  const page = await open('#/keys?prefix=app/');
  await lists(page, ['a', 'tmp/']);
  /** Types and clicks in one step, so no timer runs between the two. */
  const typeAndDelete = (text) => page.getByLabel('Search by prefix').evaluate((field, value) => {
    field.value = value;
    field.dispatchEvent(new Event('input'));
    const button = [...document.querySelectorAll('button')].find((each) => each.textContent === 'Delete prefix');
    button?.click();
    return !!button;
  }, text);

  assert.equal(await typeAndDelete(''), false);
  await typeAndDelete('app/tmp/');
  await page.getByText('All keys that begin with app/tmp/').waitFor();
  await page.getByText('1 key will be deleted').waitFor();
  await submit(page.getByRole('dialog'), 'Delete');
  await lists(page, ['a']);
});

test('each page of a collection has its position and Previous, and begins at the top', async ({ server, open }) => {
  const numbers = Array.from({ length: 170 }, (_, i) => i + 1);
  await server.redisAll([
    ['RPUSH', 'list', ...numbers], ['SADD', 'set', ...numbers], ['HSET', 'hash', ...numbers.flatMap((i) => [i, i])],
    ['ZADD', 'zset', ...numbers.flatMap((i) => [i, i])], ...numbers.map((i) => ['XADD', 'stream', `${i}-0`, 'n', i]),
  ]);
  const page = await open('#/keys');
  const members = page.getByRole('table', { name: 'Members' });
  const ranges = ['1 to 50', '51 to 100', '101 to 150', '151 to 170'];
  async function arrive(number) {
    const position = page.getByText(`Items ${ranges[number]} of 170`);
    const { y } = await position.boundingBox();
    assert.ok(y >= 0 && y < page.viewportSize().height, `the position is at ${y} px`);
    return members.textContent();
  }

  for (const key of ['list', 'set', 'hash', 'zset', 'stream']) {
    await follow(page, key);
    await page.getByRole('heading', { name: key, exact: true }).waitFor();
    const pages = [await arrive(0)];
    for (const number of [1, 2, 3]) {
      await follow(page, 'Next items');
      pages.push(await arrive(number));
    }
    if (key === 'list') await page.reload();
    for (const number of [2, 1, 0]) {
      await follow(page, 'Previous items');
      assert.equal(await arrive(number), pages[number], key);
    }
    assert.equal(await page.getByRole('link', { name: 'Previous items' }).count(), 0);
  }
});

test('the tree goes to its previous page, and begins each page at the top', async ({ server, open }) => {
  const keys = Array.from({ length: 350 }, (_, i) => `k${1000 + i}${i % 2 ? '/' : ''}`);
  await server.putAll(keys.map((key) => [key, '']));
  const page = await open('#/keys', { width: 400 });
  async function arrive(number) {
    await lists(page, keys.slice(100 * number, 100 * number + 100));
    assert.ok((await page.getByRole('navigation', { name: 'Folders' }).boundingBox()).y > -1);
  }
  for (const number of [1, 2, 3]) {
    await follow(page, 'Next');
    await arrive(number);
  }
  for (const number of [2, 1, 0]) {
    await press(page, 'Previous');
    await arrive(number);
  }
});
