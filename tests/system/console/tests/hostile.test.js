// Keys, values and names with markup, control characters and invalid UTF-8 are text, on every page.
import assert from 'node:assert/strict';
import { openDialog, submit } from '../harness/actions.js';
import { eventually, test } from '../harness/index.js';

const bytes = (text) => Buffer.from(text, 'latin1');

/** Each piece of data, and how the console shows it if that differs. */
const PIECES = [
  ['<img src=x onerror=alert(1)>'], ['<script>alert(1)'], ['"\'><b style="color:red">'], ['&lt;&amp;#x41;'],
  ['${alert(1)}{{7*7}}`id`'], ['?key=a&b=%41+#x'], ['__proto__'], ['\\x41\\'], ['  ä😀 '], ['..'],
  ['\0', '\\x00'], ['\x1b[2J', '\\x1b[2J'], ['a\rb', 'a\\rb'], ['\x7f\u0085', '\\x7f\\u{85}'],
  ['\u202eevil', '\\u{202e}evil'], ['\ufeff\u2028', '\\u{feff}\\u{2028}'],
  [bytes('\xff\xfe'), '\\xff\\xfe'], [bytes('\xc3('), '\\xc3('], [bytes('\xed\xa0\x80'), '\\xed\\xa0\\x80'],
  [bytes('\xc0\xaf'), '\\xc0\\xaf'],
].map(([data, shown = data]) => ({ data: Buffer.from(data), shown }));

/** 200 different pairs of pieces, in the order of their bytes. */
const HOSTILE = PIECES.flatMap((a, i) => Array.from({ length: 10 }, (_, j) => {
  const b = PIECES[(i + 2 * j) % PIECES.length];
  return { data: Buffer.concat([a.data, b.data]), shown: a.shown + b.shown };
})).sort((a, b) => Buffer.compare(a.data, b.data));

const assertNoMarkup = async (page) => assert.equal(await page.locator('main :is(img, script, b, [style])').count(), 0);

/**
 * Runs in the page, because 200 rounds of Playwright's clicks would take minutes. Opens each key, appends `!` to its
 * value, and deletes it. Returns the shown value, and the bytes that were stored.
 */
async function editAndDelete(links) {
  const until = (find) => new Promise((resolve) => {
    const observer = new MutationObserver(check);
    function check() {
      const found = find();
      if (!found) return;
      observer.disconnect();
      resolve(found);
    }
    observer.observe(document.body, { childList: true, subtree: true, characterData: true });
    check();
  });
  const named = (selector, text) => [...document.querySelectorAll(selector)].find((e) => e.textContent === text);
  async function act(label, fill) {
    named('.chosen button', label).click();
    const dialog = await until(() => document.querySelector('dialog'));
    fill?.(dialog.querySelector('textarea'), dialog.querySelector('select').value);
    dialog.querySelector('form').requestSubmit();
    await until(() => !dialog.isConnected);
  }
  const seen = [];
  for (const [key, name] of links) {
    location.assign(`#/keys?separator=/&prefix=${key}&key=${key}&as=Text`);
    await until(() => named('.chosen h2', name));
    const shown = document.querySelector('.chosen .value').textContent;
    await act('Edit', (area, notation) => (area.value += notation === 'Hex' ? '21' : '!'));
    seen.push([shown, [...new Uint8Array(await (await fetch(`../v1/key?key=${key}`)).arrayBuffer())]]);
    await act('Delete');
    await until(() => !document.querySelector('.chosen h2'));
  }
  return seen;
}

test('200 hostile keys and values are shown as text, edited and deleted', async ({ server, open }) => {
  assert.equal(new Set(HOSTILE.map(({ data }) => data.toString('hex'))).size, 200);
  const page = await open('#/live', { width: 400, height: 200 }); // A small window is painted faster.
  const lists = (keys) => eventually(async () => assert.deepEqual(
    (await page.locator('tbody a').allTextContents()).sort(), keys.map(({ shown }) => shown).sort()));
  await page.getByText('Watching').waitFor();
  await server.putAll(HOSTILE.map(({ data }) => [data, data]));
  await lists(HOSTILE);
  await assertNoMarkup(page);

  await page.goto(`${server.url}/console/#/keys?separator=/`);
  const links = [];
  for (const keys of [HOSTILE.slice(0, 100), HOSTILE.slice(100)]) {
    if (links.length > 0) await page.getByRole('link', { name: 'Next', exact: true }).click();
    await lists(keys);
    await assertNoMarkup(page);
    links.push(...await page.locator('tbody a')
      .evaluateAll((all) => all.map((link) => [/key=([^&]*)/.exec(link.hash)[1], link.textContent])));
  }
  assert.deepEqual(await page.evaluate(editAndDelete, links),
    HOSTILE.map(({ data, shown }) => [shown, [...data, ...bytes('!')]]));
  assert.equal((await server.json('/v1/keys?count_only=true')).count, 0);
});

test('hostile folders, members and prefixes of rights are shown as text', async ({ server, open }) => {
  await server.putAll(PIECES.map(({ data }) => [Buffer.concat([data, bytes('/k')]), '']));
  await server.redis('RPUSH', 'list', ...PIECES.map(({ data }) => data));
  const valid = PIECES.filter(({ data }) => Buffer.from(String(data)).equals(data));
  await server.addUser('__proto__', valid.map(({ data }) => ({ read: String(data) })));

  const page = await open('#/keys?key=list&separator=/');
  const has = (selector, pieces, text) => eventually(async () => assert.deepEqual(
    (await page.locator(selector).allTextContents()).sort(), pieces.map(({ shown }) => text(shown)).sort()));
  await has('td.item', PIECES, (shown) => shown);
  await has('a.folder', PIECES, (shown) => `${shown}/`);
  await assertNoMarkup(page);
  for (const { shown } of PIECES) {
    await page.locator('a.folder')
      .evaluateAll((all, name) => all.find((a) => a.textContent === name).click(), `${shown}/`);
    await has('.crumbs a + a', [{ shown }], (name) => `${name}/`);
    await has('.tree tbody a', [{}], () => 'k');
    await page.goBack();
    await has('a.folder', PIECES, (name) => `${name}/`);
  }

  await page.goto(`${server.url}/console/#/storage?separator=/`);
  await eventually(async () => {
    const cells = await page.locator('main td').allTextContents();
    assert.deepEqual(PIECES.filter(({ shown }) => !cells.some((cell) => cell.includes(`${shown}/`))), []);
  });
  assert.equal(await page.locator('main :is(img, script)').count(), 0);

  await page.goto(`${server.url}/console/#/users?name=__proto__`);
  await has('.chosen td.name', valid, (shown) => `read ${shown}`);
  await assertNoMarkup(page);
  await submit(await openDialog(page, 'Revoke', page.getByRole('row', { name: /^read <script>/ })), 'Revoke');
  assert.deepEqual((await server.json('/v1/users/__proto__')).rights.map(({ read }) => read).sort(),
    valid.map(({ data }) => String(data)).filter((prefix) => !prefix.startsWith('<script>')).sort());
});
