// What all pages share: login, rights, addresses, refreshes and copied commands.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { assertAccessible, logIn, test } from '../harness/index.js';

const heading = (page, name) => page.getByRole('heading', { name, exact: true });
const visit = (page, name) => page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name }).click();

test.cluster('the login form keeps the secret in the tab, until the server refuses it', async ({ server, open }) => {
  const secret = await server.addUser('max', [{ monitor: true }]);
  const page = await open('#/cluster', { secret: null });
  await page.getByLabel('Secret').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByText('The secret is not valid.').waitFor();
  assert.equal(await page.getByText('not encrypted').count(), 0);
  await assertAccessible(page);

  await logIn(page, secret);
  await page.reload();
  await page.getByText('Changing or comparing the nodes needs the right admin').waitFor();
  assert.equal(await page.getByRole('button', { name: /Remove|Add|Compare/ }).count(), 0);
  assert.deepEqual(await page.evaluate(() => [localStorage.length, document.cookie]), [0, '']);
  await page.getByRole('button', { name: 'Log out' }).click();
  await heading(page, 'Log in').waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);

  await logIn(page, secret);
  await heading(page, 'n1').waitFor();
  await server.call('DELETE', '/v1/users/max');
  await page.getByText('The server no longer accepts your secret.').waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});

test('a page names the right that the user lacks', async ({ server, open }) => {
  const page = await open('#/load', { secret: await server.addUser('app', [{ write: 'app/' }]) });
  for (const name of ['Load', 'Overview', 'Cluster', 'Storage']) {
    await visit(page, name);
    await heading(page, name).waitFor();
    await page.getByText('This page needs the right monitor. The user app does not have it.').waitFor();
  }

  await page.goto(`${server.url}/console/`);
  await heading(page, 'Keys').waitFor();
});

test('every view has an address, and the back button returns to it', async ({ open }) => {
  const page = await open('#/load');
  const current = (name) => page.locator('a[aria-current]', { hasText: name }).waitFor();
  await page.getByRole('link', { name: '5 minutes' }).press('Enter');
  await current('5 minutes');
  assert.equal(await page.evaluate(() => document.activeElement.textContent), '5 minutes');
  assert.equal(new URL(page.url()).hash, '#/load?window=5m');
  await visit(page, 'Storage');
  await heading(page, 'Storage').waitFor();

  await page.goBack();
  await current('5 minutes');
  await page.reload();
  await current('5 minutes');
  await page.goBack();
  await current('10 seconds');
});

test('a hidden tab does not poll', async ({ open }) => {
  const page = await open('#/cluster');
  await page.clock.install();
  await page.evaluate(async () => {
    const { View } = await import('./lib/view.js');
    Object.defineProperty(document, 'hidden', { value: true, configurable: true });
    globalThis.runs = 0;
    new View('test', new AbortController().signal).poll(async () => globalThis.runs++, 1000);
  });
  await page.clock.runFor(10_000);
  assert.equal(await page.evaluate(() => globalThis.runs), 0);

  await page.evaluate(() => {
    delete document.hidden;
    document.dispatchEvent(new Event('visibilitychange'));
  });
  await page.clock.runFor(3000);
  assert.ok(await page.evaluate(() => globalThis.runs) > 1);
});

test('a refresh that reorders rows keeps focus, selection and scroll position', async ({ open }) => {
  const page = await open();
  const seen = await page.evaluate(async () => {
    const { h, render } = await import('./lib/dom.js');
    const parent = document.body.appendChild(h('div'));
    const draw = (order) => render(parent, h('div', { style: { height: '20px', overflow: 'auto' } },
      [...order].map((key) => h('p', { key }, h('a', { href: '#/', id: key }, `row ${key}`), ` of ${order}`))));
    draw('abcd');
    document.getElementById('c').focus();
    getSelection().selectAllChildren(document.getElementById('c'));
    return ['cdab', 'dbac', 'xcy', 'ycabx'].map((order) => {
      draw(order);
      const rows = [...parent.querySelectorAll('a')].map((a) => a.id).join('');
      return [rows, document.activeElement.id, String(getSelection()), parent.firstChild.scrollHeight > 20].join();
    });
  });

  assert.deepEqual(seen, ['cdab', 'dbac', 'xcy', 'ycabx'].map((order) => `${order},c,row c,true`));
});

test('invisible characters and invalid bytes are shown as escapes', async ({ open }) => {
  const page = await open();
  const cases = [
    [Buffer.from('<b>Åsa</b> 😀'), '<b>Åsa</b> 😀'],
    [Buffer.from('\ufeffa\u202eb\0\n\x1b\x7f\x85'), '\\u{feff}a\\u{202e}b\\x00\\n\\x1b\\x7f\\u{85}'],
    [Buffer.from('61ffc3a5c0afeda080e282', 'hex'), 'a\\xffå\\xc0\\xaf\\xed\\xa0\\x80\\xe2\\x82'],
  ];
  const texts = await page.evaluate(async (all) => {
    const { shown } = await import('./lib/dom.js');
    return all.map((bytes) => shown(Uint8Array.from(bytes)).textContent);
  }, cases.map(([bytes]) => [...bytes]));

  assert.deepEqual(texts, cases.map(([, text]) => text));
});

test('a copied command gives any bytes to the program unchanged', async ({ open }) => {
  const page = await open();
  const words = ['', 'plain', "it's", '$(echo a) `echo b` $HOME', '~', '*', '{a,b}', '#', '!!', '\\n%s', '-v',
    'a\n', 'å'].map((word) => Buffer.from(word));
  words.push(Buffer.from(Array.from({ length: 255 }, (_, i) => i + 1)));
  const input = Buffer.from('2d0025735c6e27ff0a', 'hex');
  const command = await page.evaluate(async ([all, stdin]) => {
    const { varve } = await import('./lib/command.js');
    return varve(['--', ...all.map((bytes) => Uint8Array.from(bytes))], Uint8Array.from(stdin));
  }, [words.map((word) => [...word]), [...input]]);

  const printed = execFileSync('bash', ['-c', `varve() { shift 3; printf '%s\\0' "$@"; cat; }; ${command}`]);
  assert.deepEqual(printed, Buffer.concat([...words.flatMap((word) => [word, Buffer.of(0)]), input]));
  assert.doesNotMatch(command, /\p{Cc}/u);
});

test('a command is copied also without the clipboard interface, which plain HTTP lacks', async ({ server, open }) => {
  const page = await open('#/storage');
  await page.evaluate(() => Object.defineProperty(navigator, 'clipboard', { value: undefined, configurable: true }));
  await page.getByRole('button', { name: 'Scrub' }).click();
  const copy = page.getByRole('dialog').getByRole('button', { name: 'Copy the varve command' });
  await copy.press('Enter');

  await page.evaluate(() => delete navigator.clipboard);
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), `varve scrub --url ${server.url}`);
});
