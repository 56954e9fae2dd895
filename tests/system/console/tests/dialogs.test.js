// Every dialog on a slow server: a sent request cannot look cancelled, and its result is shown.
import assert from 'node:assert/strict';
import { openDialog, press, submit } from '../harness/actions.js';
import { assertAccessible, eventually, test } from '../harness/index.js';
import { Scene } from '../harness/scene.js';
import { fillShop, reportBackups } from '../harness/shop.js';
import { slowServer } from '../harness/slow.js';
import { VIEWS, opener, visit } from '../harness/views.js';

const WAITING = 'The request is sent, and cannot be cancelled.';
const REFUSAL = { status: 409, json: { code: 'conflict', detail: 'The server refuses this.' } };
const SECRET = 'vrv_shown_once';

/** What a dialog needs before it sends its request. */
const INPUTS = {
  'New key': { Key: 'new' },
  'Set expiry': { 'Expires in': '1h' },
  'Add a node': { 'Node id': 'n9' },
  'Add user': { Name: 'newcomer' },
};

const shownDialog = (page) => page.locator('dialog[open]');
const mainButton = (page) => shownDialog(page).locator('.end > .primary');
const goTo = (page, address) => page.evaluate((hash) => (location.hash = hash), address);
const heading = (page, name) => page.locator('h1', { hasText: name }).waitFor();

/** Tries each way out of a dialog, except for an enabled button. The page before it must be Live. */
async function tryToLeave(page, text) {
  const stays = (way) => eventually(async () => assert.ok(await shownDialog(page).getByText(text).isVisible(), way));
  for (const way of ['Escape', 'a second Escape', 'a third Escape']) {
    await page.keyboard.press('Escape');
    await stays(way);
  }
  await page.mouse.click(2, 2);
  await stays('a click outside');
  await page.goBack();
  await heading(page, 'Live');
  await stays('Back');
}

/** Sends the request of a dialog twice: it is refused, and it succeeds after the user has tried to leave. */
async function checkDialog(page, slow, name) {
  await opener(page, name).click();
  for (const [label, text] of Object.entries(INPUTS[name] ?? {})) {
    await shownDialog(page).getByLabel(label, { exact: true }).fill(text);
  }
  if (name === 'Delete prefix') await shownDialog(page).getByText('will be deleted').waitFor();
  await mainButton(page).click();
  await (await slow.next()).fulfill(REFUSAL);
  await shownDialog(page).getByText(REFUSAL.json.detail).waitFor();

  await mainButton(page).click();
  const request = await slow.next();
  assert.ok(await shownDialog(page).locator('.end > :first-child').isDisabled(), `Cancel of ${name}`);
  await page.keyboard.press('Enter');
  await tryToLeave(page, WAITING);
  assert.equal(await page.locator('#toast').textContent(), '');
  const success = { json: { number: 7, secret: SECRET, members: [] } };
  await request.fulfill(success);
  if (name === 'Add user') await (await slow.next()).fulfill(success);

  await page.locator('#toast:not(:empty)').waitFor();
  if (name === 'Add user' || name === 'New secret') {
    await shownDialog(page).getByText(SECRET).waitFor();
    await submit(shownDialog(page), 'Close');
  }
  await page.locator('dialog').waitFor({ state: 'detached' });
  assert.deepEqual([new URL(page.url()).hash, slow.held], ['#/live', []], name);
}

test.cluster('no dialog closes while its request is under way, and each shows its result', async ({ server, open }) => {
  await fillShop(server, 1);
  await reportBackups(server);
  const page = await open('#/live');
  const slow = await slowServer(page);
  // The dialog of Load sends nothing, and that of Compare leaves the waiting to the page.
  for (const view of VIEWS.filter(({ name }) => name !== 'load')) {
    for (const name of view.dialogs.filter((each) => each !== 'Compare')) {
      await visit(page, view);
      await checkDialog(page, slow, name);
    }
  }
});

test('no dialog of Shards closes while its request is under way, and each shows its result', async ({ open }) => {
  const scene = new Scene(5, ['d', 'h', 'm']);
  scene.addJob({ shard: 1, from: 'n3', to: 'n5' });
  scene.status.nodes[1].draining = true;
  const page = await scene.show(await open('#/users'), '#/live');
  const slow = await slowServer(page);
  for (const name of [/^Split/, /^Merge/, /^Move/, /^Cancel/, /^Drain/, /^Stop the drain/, /^Pause: /]) {
    await goTo(page, '#/shards');
    await checkDialog(page, slow, name);
  }
});

test.cluster('a comparison shows its result also after the user has left the page', async ({ open }) => {
  const page = await open('#/live');
  const slow = await slowServer(page);
  await goTo(page, '#/cluster');
  await submit(await openDialog(page, 'Compare'), 'Compare');
  await page.getByText('Comparing…').waitFor();
  await page.goBack();
  await heading(page, 'Live');

  await (await slow.next()).fallback();

  await shownDialog(page).getByText('All nodes have the same data').waitFor();
});

test('the secret of a new user stays until its button closes it', async ({ server, open }) => {
  const page = await open('#/live');
  const slow = await slowServer(page);
  await goTo(page, '#/users');
  const dialog = await openDialog(page, 'Add user');
  await dialog.getByLabel('Name').fill('app');
  await page.keyboard.press('Enter');
  await (await slow.next()).fallback();
  const second = await slow.next();
  await assertAccessible(page);
  const warnsOfLeaving = () => page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })));
  assert.equal(await warnsOfLeaving(), true);
  await second.fallback();
  const secret = await page.locator('[data-secret]').textContent();

  await page.keyboard.press('Enter');
  await tryToLeave(page, secret);

  assert.equal((await server.json('/v1/whoami', { secret })).name, 'app');
  await submit(shownDialog(page), 'Close');
  assert.equal(await warnsOfLeaving(), false);
});

test('a dialog offers no Cancel after a change that may have been made', async ({ server, open }) => {
  const page = await open('#/live');
  const slow = await slowServer(page);
  await goTo(page, '#/users');
  const dialog = await openDialog(page, 'Add user');
  await dialog.getByLabel('Name').fill('app');
  await press(dialog, 'Add user');
  await (await slow.next()).fallback();
  await (await slow.next()).abort();

  await tryToLeave(page, 'The user app was added, but the request for its secret failed.');
  assert.deepEqual(await dialog.locator('.end > button').allTextContents(), ['Close', 'Add user']);
  await press(dialog, 'Add user');
  await (await slow.next()).fallback();
  const secret = await page.locator('[data-secret]').textContent();
  assert.equal((await server.json('/v1/whoami', { secret })).name, 'app');
});

test('the command that undoes a delete is shown also after the user has left the page', async ({ server, open }) => {
  await server.put('tmp/a', '1');
  await reportBackups(server);
  const page = await open('#/live');
  const slow = await slowServer(page);
  await goTo(page, '#/keys?prefix=tmp/');
  const dialog = await openDialog(page, 'Delete prefix');
  await dialog.getByText('will be deleted').waitFor();
  await press(dialog, 'Delete');
  await tryToLeave(page, WAITING);

  await (await slow.next()).fallback();

  await shownDialog(page).getByText(/varve restore .* before:/).waitFor();
  assert.equal(await server.get('tmp/a'), null);
});

test('a result waits in a hidden tab', async ({ server, open }) => {
  await server.put('city', 'Turku');
  const page = await open('#/keys?key=city');
  const dialog = await openDialog(page, 'Delete');
  await page.clock.install();
  const hide = (value) => page.evaluate((hidden) => {
    Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, value);
  await hide(true);
  await submit(dialog, 'Delete');

  await page.clock.runFor(60_000);
  assert.equal(await page.locator('#toast').textContent(), 'The key is deleted.');
  await hide(false);
  await page.clock.runFor(60_000);
  assert.equal(await page.locator('#toast').textContent(), '');
});

test('Escape and Back close a dialog that has sent nothing', async ({ open }) => {
  const page = await open('#/live');
  await goTo(page, '#/users');
  for (const leave of [() => page.keyboard.press('Escape'), () => page.goBack()]) {
    await openDialog(page, 'Add user');
    await leave();
    await page.locator('dialog').waitFor({ state: 'detached' });
  }
});
