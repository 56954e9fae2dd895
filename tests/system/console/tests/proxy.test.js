// The console behind a proxy that ends TLS, at the root of the proxy and under a path.
import assert from 'node:assert/strict';
import { openDialog, paste, submit } from '../harness/actions.js';
import { REMOTE_NAME } from '../harness/browser.js';
import { HOST } from '../harness/clients.js';
import { eventually, logIn, test } from '../harness/index.js';
import { startProxy } from '../harness/proxy.js';

const pages = (page) => page.getByRole('navigation', { name: 'Pages' }).getByRole('link');

async function proxied(server, atEnd, options) {
  const proxy = await startProxy(server, { tls: true, ...options });
  atEnd(proxy.stop);
  return proxy;
}

for (const prefix of ['', '/tools/varve']) {
  const where = `behind a proxy with TLS${prefix && ', under a path'}`;

  test.both(`each page works ${where}`, async ({ server, open, atEnd }) => {
    const url = (await proxied(server, atEnd, { prefix })).url(REMOTE_NAME);
    const page = await open('', { node: { url }, secret: null });
    const strays = [];
    page.on('response', (answer) => (answer.status() === 404 || !answer.url().startsWith(`${url}/`))
      && strays.push(answer.url()));
    for (const start of ['/', '/console']) {
      await page.goto(url + start);
      await page.getByRole('heading', { name: 'Overview', level: 1 }).waitFor();
      assert.equal(page.url(), `${url}/console/`);
    }
    if (!server.secret) await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByLabel('Secret', { exact: true }).waitFor();
    assert.equal(await page.getByText('This connection is not encrypted').count(), 0);
    await logIn(page, await server.addUser('olga', [{ admin: true }]));

    for (const name of await pages(page).allInnerTexts()) {
      await pages(page).getByText(name, { exact: true }).click();
      await page.getByRole('heading', { name, level: 1 }).waitFor();
      await page.locator('#page').locator('.card, .empty').first().waitFor();
    }
    assert.deepEqual(strays, []);

    await pages(page).getByText('Storage').click();
    await submit(await openDialog(page, 'Scrub'), 'Scrub');
    await page.goto(`${url}/console/#/live`);
    await page.getByText('Watching', { exact: true }).waitFor();
    await server.put('city', 'Turku');
    await page.getByRole('link', { name: 'city' }).click();
    await page.getByText('Turku', { exact: true }).waitFor();
    await submit(await openDialog(page, 'Delete'), 'Delete');
    assert.equal(await server.get('city'), null);
  });

  test(`the commands of a dialog work ${where}`, async ({ server, open, atEnd }) => {
    const { url, caFile } = await proxied(server, atEnd, { prefix, keepHost: true });
    const secret = await server.addUser('olga', [{ admin: true }]);
    await server.put('city', 'Turku');
    const page = await open('#/keys?key=city', { node: { url: url(HOST) }, secret });
    const dialog = await openDialog(page, 'Delete');

    for (const program of ['curl', 'varve']) {
      await server.put('city', 'Turku');
      await paste({ secret, caFile }, dialog, program);
      assert.equal(await server.get('city'), null, program);
    }
  });
}

test.cluster('a proxy whose node has died gets the notice, and no loopback link', async ({ server, open, atEnd }) => {
  const url = (await proxied(server, atEnd, { prefix: '/varve' })).url(REMOTE_NAME);
  const page = await open('#/cluster', { node: { url } });
  await page.getByText('3 of 3 reachable').waitFor();

  await server.nodes[0].kill();
  const notice = page.locator('#offline');
  await notice.getByText(`${new URL(url).host} does not answer`).waitFor();
  assert.equal(await notice.getByRole('link').count(), 0);

  await server.ready();
  await eventually(async () => assert.equal((await page.getByRole('alert').allInnerTexts()).join(''), ''));
});
