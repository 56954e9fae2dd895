// A page of another origin, which uses the store as an application does.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { openPage } from '../harness/browser.js';
import { HOST } from '../harness/clients.js';
import { eventually, startServer, test } from '../harness/index.js';
import { freePort } from '../harness/node.js';

/** Serves an empty page, and returns it with its origin. */
async function application(atEnd) {
  const site = http.createServer((request, answer) => answer.setHeader('Content-Type', 'text/html').end('<p>app'));
  await once(site.listen(await freePort(), HOST), 'listening');
  atEnd(() => site.close().closeAllConnections());
  const origin = `http://${HOST}:${site.address().port}`;
  const page = await openPage(origin);
  atEnd(() => page.context().close());
  return { origin, page };
}

async function allowing(origin, atEnd) {
  const server = await startServer(['--allow-origin', 'https://other.example', '--allow-origin', origin]);
  atEnd(() => server.stop());
  return server;
}

/** Calls `fetch` in the page. The status is 0 if the browser hides the answer. */
const call = (page, url, options = {}) => page.evaluate(async ([target, init]) => {
  const answer = await fetch(target, init).catch(() => Response.error());
  return { status: answer.status, tag: answer.headers.get('ETag'), text: await answer.text() };
}, [url, options]);

test('a page of another origin reads, writes, and follows a watch over restarts', async ({ atEnd }) => {
  const { origin, page } = await application(atEnd);
  const server = await allowing(origin, atEnd);
  const { url, nodes: [node] } = server;
  await page.evaluate((target) => new Promise((resolve) => {
    globalThis.values = [];
    new EventSource(target).onmessage = (event) => {
      const { changes = [] } = JSON.parse(event.data);
      resolve(globalThis.values.push(...changes.map((change) => change.put.value)));
    };
  }), `${url}/v1/watch?key=theme`);
  const seen = (...values) => eventually(async () => {
    assert.deepEqual(await page.evaluate(() => globalThis.values), values);
  });

  const { tag } = await call(page, `${url}/v1/key?key=theme`, { method: 'PUT', body: 'dark' });
  const post = (path, body) => call(page, url + path, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
  });
  assert.equal(JSON.parse((await post('/v1/read', { keys: ['theme'] })).text).entries[0].value, 'dark');
  const batch = { if: [{ key: 'theme', revision: tag }], do: [{ put: { key: 'theme', value: 'light' } }] };
  assert.equal((await post('/v1/batch', batch)).status, 200);
  assert.equal((await post('/v1/batch', batch)).status, 412);
  await seen('dark', 'light');

  // The page cannot reach the server while the next value is written, so it gets that only by resuming.
  await node.kill();
  node.url = `http://${HOST}:${await freePort()}`;
  await server.ready();
  await server.put('theme', 'missed');
  await node.kill();
  node.url = url;
  await server.ready();
  await seen('dark', 'light', 'missed');

  node.signal('SIGTERM');
  await eventually(() => !node.running);
  await server.ready();
  await server.put('theme', 'last');
  await seen('dark', 'light', 'missed', 'last');
});

test('a page of another origin has only the rights of its secret', async ({ server: closed, atEnd }) => {
  const { page } = await application(atEnd);
  assert.equal((await call(page, `${closed.url}/v1/key?key=app/a`, { method: 'PUT', body: '1' })).status, 0);
  assert.equal(await closed.get('app/a'), null);
  assert.match(closed.nodes[0].log, /--allow-origin/);

  const server = await allowing('*', atEnd);
  const put = async (key, headers) => {
    return (await call(page, `${server.url}/v1/key?key=${key}`, { method: 'PUT', body: '1', headers })).status;
  };
  assert.equal(await put('app/a', { Authorization: 'Bearer any' }), 401);
  const headers = { Authorization: `Bearer ${await server.addUser('app', [{ write: 'app/' }])}` };
  assert.deepEqual([await put('app/a', headers), await put('other', headers), await put('other')], [204, 403, 401]);
  assert.equal(await put('other', { 'X-Requested-With': 'varve' }), 0);

  const first = await page.evaluate(async ([target, init]) => {
    const answer = await fetch(target, init);
    return (await answer.body.pipeThrough(new TextDecoderStream()).getReader().read()).value;
  }, [`${server.url}/v1/watch?prefix=app/`, { headers }]);
  assert.match(first, /^\{"revision":/);
});
