// How the page Keys shows values, and that an edit loses no byte.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { openDialog, press, submit } from '../harness/actions.js';
import { escaped, eventually, test } from '../harness/index.js';

const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg==', 'base64');

async function choose(page, key) {
  await page.getByRole('table', { name: 'Keys' }).getByRole('link', { name: key, exact: true }).click();
  await page.getByRole('heading', { name: key, exact: true }).waitFor();
}

const text = (page) => page.getByRole('group', { name: 'Value' }).textContent();

test('shows values as JSON, text, hex and image', async ({ server, open }) => {
  await server.putAll({
    json: '{"id":12345678901234567890123,"a":[1.10,{ }],"s":"x, {\\"y\\": 1}"}',
    deep: '['.repeat(30000) + ']'.repeat(30000),
    binary: Buffer.of(0, 0xff, 0x41),
    png: Buffer.concat([PNG, Buffer.alloc(100_000)]),
    svg: '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>',
    empty: '',
  });
  const page = await open('#/keys');
  await choose(page, 'json');
  assert.equal(await text(page),
    '{\n  "id": 12345678901234567890123,\n  "a": [\n    1.10,\n    {}\n  ],\n  "s": "x, {\\"y\\": 1}"\n}');
  await page.getByRole('link', { name: 'Hex' }).click();
  await eventually(async () => (await text(page)).startsWith('0000  7b 22 69 64'));
  await choose(page, 'binary');
  assert.match(await text(page), /^0000 {2}00 ff 41 +\.\.A$/);
  await choose(page, 'png');
  await eventually(async () => await page.getByAltText('The value as an image').evaluate((i) => i.naturalWidth) === 1);
  await choose(page, 'svg');
  assert.match(await text(page), /^<svg/);
  await choose(page, 'deep');
  assert.ok((await text(page)).length < 500_000, 'the indentation is limited');
  await choose(page, 'empty');
  await page.getByText('The value is empty.').waitFor();
});

test('an edit changes no other byte', async ({ server, open }) => {
  const values = {
    crlf: ['a\r\nb\r\n', 'Text with CR LF', 'X'],
    mixed: ['a\r\nb\nc\r \\x41 \\', 'Text with \\xNN', 'X'],
    bom: ['\ufeffa\u202e\0', 'Text with \\xNN', 'X'],
    invalid: [Buffer.of(0xc3, 0x28, 0xed, 0xa0, 0x80), 'Hex', '58'],
    number: ['{ "n":12345678901234567890123, "f":1.10 }\n', 'Text', 'X'],
    // The page shows 64 KiB of this value, and that cut splits a character.
    long: [`abc${'ä \n'.repeat(20_000)}`, 'Text', 'X'],
  };
  await server.putAll(Object.entries(values).map(([key, [value]]) => [key, value]));
  const page = await open('#/keys');
  for (const [key, [value, notation, typed]] of Object.entries(values)) {
    await choose(page, key);
    if (key === 'long') assert.match(await text(page), /^abcä \n[ä \n]+$/);
    const dialog = await openDialog(page, 'Edit');
    assert.equal(await dialog.getByLabel('Enter as').inputValue(), notation);
    await dialog.getByLabel('Value').press('Control+Home');
    await page.keyboard.type(typed);
    if (key === 'invalid') {
      await dialog.getByLabel('Enter as').selectOption('Text');
      await dialog.getByText('cannot hold these bytes').waitFor();
    }
    if (key !== 'long') await dialog.getByLabel('Enter as').selectOption('Text with \\xNN');
    await submit(dialog, 'Save');
    assert.deepEqual(await server.get(key), Buffer.concat([Buffer.from('X'), Buffer.from(value)]), key);
  }
});

test.both('a large value is shown cut, and never saved cut', async ({ server, open }) => {
  const large = Buffer.from('0123456789 \n'.repeat(25_000));
  await server.put('large', large);
  const page = await open('#/keys?key=large');
  await page.getByText(/the first 64\.0\sKiB of 293\sKiB/).waitFor();
  assert.equal((await text(page)).length, 65536);

  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')]);
  assert.ok(large.equals(await readFile(await download.path())));

  let dialog = await openDialog(page, 'Set expiry');
  await dialog.getByLabel('Expires in').fill('1h');
  await submit(dialog, 'Set expiry');
  assert.ok(large.equals(await server.get('large')));

  dialog = await openDialog(page, 'Edit');
  assert.deepEqual(await dialog.getByRole('option').allTextContents(), ['File']);
  await dialog.locator('input[type=file]').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer: PNG });
  await submit(dialog, 'Save');
  assert.deepEqual(await server.get('large'), PNG);
  assert.ok(await server.redis('PTTL', 'large') > 0);
});

test('a download is named after the last part of its key', async ({ server, open }) => {
  const names = { 'a/日本語': '日本語', 'a/a b+c.txt': 'a b+c.txt', 'a/.x:y\0': 'x_y_x00' };
  await server.putAll(Object.keys(names).map((key) => [key, 'x']));
  for (const [key, name] of Object.entries(names)) {
    const page = await open(`#/keys?key=${escaped(key)}`);
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')]);
    assert.equal(download.suggestedFilename(), name);
  }
});
