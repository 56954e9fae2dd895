// How the console reaches a browser: directly, from its cache, and through a proxy.
import assert from 'node:assert/strict';
import { REMOTE_NAME } from '../harness/browser.js';
import { HOST } from '../harness/clients.js';
import { eventually, test } from '../harness/index.js';
import { startProxy } from '../harness/proxy.js';

test.both('a browser that asks for / gets the console', async ({ server, open }) => {
  const page = await open();
  await page.goto(`${server.url}/`);

  await page.getByRole('heading', { name: 'Overview', level: 1 }).waitFor();
  assert.equal(new URL(page.url()).pathname, '/console/');
});

test('the harness notices markup, inline code, errors and other hosts', async ({ server, open, faults }) => {
  const page = await open();
  const other = server.url.replace(HOST, REMOTE_NAME);
  await page.evaluate((url) => {
    document.body.setAttribute('style', 'color: red');
    setTimeout(() => (document.body.innerHTML = '<b>markup</b>'));
    fetch(`${url}/livez`).catch(() => {});
  }, other);
  const expected = [/Violation of style-src/, /Violation of connect-src/, /^uncaught: .*TrustedHTML/];
  await eventually(() => expected.every((fault) => faults.some((each) => fault.test(each))));
  await page.goto(`${other}/livez`);
  await eventually(() => faults.includes(`request to another host: ${other}/livez`));

  await page.close();
  faults.length = 0;
});

test('the console works behind a proxy on plain HTTP, under a path', async ({ server, open, atEnd }) => {
  const proxy = await startProxy(server, { prefix: '/varve' });
  atEnd(proxy.stop);
  const url = proxy.url(REMOTE_NAME);
  const page = await open('', { node: { url } });
  const missing = [];
  page.on('response', (answer) => answer.status() === 404 && missing.push(answer.url()));

  for (const start of ['/', '/console']) {
    await page.goto(url + start);
    await page.getByRole('heading', { name: 'Overview', level: 1 }).waitFor();
    assert.equal(page.url(), `${url}/console/`);
  }
  await page.getByRole('link', { name: 'Storage' }).first().click();
  const scrub = page.waitForResponse((answer) => answer.request().method() === 'POST');
  await page.getByRole('button', { name: /scrub/i }).click();
  await page.getByRole('dialog').getByRole('button', { name: /scrub|start/i }).click();
  assert.equal((await scrub).status(), 200);

  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByText('This connection is not encrypted').waitFor();
  assert.deepEqual(missing, []);
});
