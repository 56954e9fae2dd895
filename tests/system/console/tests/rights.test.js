// The rights of a user change while a tab is open. Each page names the missing right, and recovers when it is back.
import assert from 'node:assert/strict';
import { openDialog, press, submit } from '../harness/actions.js';
import { assertAccessible, eventually, startServer, test } from '../harness/index.js';
import { PRODUCT, fillShop, putSlowly, reportBackups } from '../harness/shop.js';
import { VIEWS, loaded, visit } from '../harness/views.js';

const ADMIN_RIGHTS = [{ admin: true }];

/** The pages that need another right than `monitor`. */
const RIGHTS = { keys: 'read', stream: 'read', live: 'read', users: 'admin' };

const says = (page, text) => page.getByText(text).first().waitFor();
const errors = async (page) => (await page.getByRole('alert').allInnerTexts()).join('');

/** Makes the tab check its rights now, as it does every few seconds. */
const hurry = (page) => page.evaluate(async () => {
  (await import('./lib/api.js')).events.dispatchEvent(new Event('forbidden'));
});

test.cluster('each page names a lost right, drops its data, and recovers', async ({ server, open }) => {
  await fillShop(server, 1);
  await reportBackups(server);
  await putSlowly(server, 'thumbnails/upload', 300);
  await eventually(async () => {
    await server.redisAll(Array(200).fill(['GET', PRODUCT]));
    return (await server.json('/v1/admin/top')).nodes[0].windows[1].keys.length > 0;
  });
  const page = await open('#/live', { secret: await server.addUser('eva', ADMIN_RIGHTS) });

  for (const view of VIEWS) {
    await visit(page, view);
    await server.setRights('eva', []);
    await hurry(page);
    await says(page, `This page needs the right ${RIGHTS[view.name] ?? 'monitor'}. The user eva does not have it.`);
    for (const part of view.parts(page)) assert.equal(await part.count(), 0, view.name);

    await server.setRights('eva', ADMIN_RIGHTS);
    await hurry(page);
    await loaded(page, view);
    assert.equal(await errors(page), '', view.name);
  }
});

test('Keys and Live notice by themselves that one of several rights is gone, and back', async ({ server, open }) => {
  await server.put('app/city', 'Turku');
  const all = [{ write: 'app/' }, { read: 'conf/' }];
  const secret = await server.addUser('eva', all);
  const [keys, live] = [await open('#/keys?key=app/city', { secret }), await open('#/live', { secret })];
  await says(keys, 'Turku');
  await says(live, 'Watching');
  await server.put('app/before', '1');
  await says(live, 'app/before');
  await keys.evaluate(() => new MutationObserver(() => {
    globalThis.misled ||= document.body.textContent.includes('No key begins');
  }).observe(document.body, { childList: true, subtree: true, characterData: true }));

  await server.setRights('eva', [{ read: 'conf/' }]);
  await says(keys, 'This key needs the right read.');
  await says(keys, 'This prefix needs the right read.');
  await says(live, 'This prefix needs the right read.');
  assert.equal(await keys.getByText('Turku').count() + await live.getByText('app/before').count(), 0);
  assert.equal(await keys.evaluate(() => globalThis.misled), false);
  await server.put('app/city', 'Oulu');

  await server.setRights('eva', all);
  await says(keys, 'Oulu');
  await eventually(async () =>
    assert.deepEqual(await live.locator('tbody a').allTextContents(), ['app/city', 'app/before']));
});

test('an empty listing says that it has only the keys that the user may read', async ({ server, open }) => {
  await server.put('app/b/x', '1');
  const page = await open('#/keys?prefix=app/', { secret: await server.addUser('eva', [{ read: 'app/a/' }]) });
  await says(page, 'No key that you may read begins with this prefix.');
  await says(page, 'This prefix needs the right read.');
});

test('a change of rights leaves the text of an open dialog alone', async ({ server, open }) => {
  await server.put('city', 'Turku');
  const page = await open('#/keys?key=city', { secret: await server.addUser('eva', [{ write: '' }]) });
  const dialog = await openDialog(page, 'Edit');
  await dialog.getByLabel('Value').fill('Oulu');
  await server.setRights('eva', [{ read: '' }]);
  await press(dialog, 'Save');
  await dialog.locator('.note.bad').waitFor();
  await says(page, 'Changing this key needs the right write.');

  await server.setRights('eva', [{ write: '' }]);
  await submit(dialog, 'Save');
  assert.equal(String(await server.get('city')), 'Oulu');
});

test('a page goes on after a refusal, also if the right was back before the tab noticed', async ({ open }) => {
  const page = await open('#/keys');
  const refusal = { status: 403, json: { code: 'not-allowed', detail: 'The user lacks the right.' } };
  await page.route(/v1\/watch/, (route) => route.fulfill(refusal), { times: 1 });
  await page.getByRole('link', { name: 'Live' }).click();
  await says(page, refusal.json.detail);

  await says(page, 'Watching');
  assert.equal(await errors(page), '');
});

test('a tab without a secret names the right that anonymous has lost, and recovers', async ({ open, atEnd }) => {
  const server = await startServer();
  atEnd(() => server.stop());
  const secret = await server.addUser('ann', ADMIN_RIGHTS);
  const page = await open('', { node: server.nodes[0] });
  await says(page, 'Findings');

  await server.setRights('anonymous', [], { secret });
  await says(page, 'This page needs the right monitor. Log in as a user who has it.');
  await page.getByRole('link', { name: 'Keys' }).click();
  await says(page, 'This page needs the right read.');
  await page.getByLabel('Secret', { exact: true }).waitFor();
  await assertAccessible(page);

  await server.setRights('anonymous', ADMIN_RIGHTS, { secret });
  await says(page, 'The store is empty');
});
