// Every page and its dialogs: axe-core in light and dark, a width of 400 px, and use by keyboard alone.
import assert from 'node:assert/strict';
import { assertAccessible, eventually, test } from '../harness/index.js';
import { PRODUCT, fillShop, putSlowly, reportBackups } from '../harness/shop.js';
import { VIEWS, loaded, opener, visit } from '../harness/views.js';

/** More than any page has controls. */
const STOPS_MAX = 300;

const isFocused = (control) => control.evaluate((element) => element === document.activeElement);

/** Presses Tab until the control has the focus. The focus must be visible at each stop. */
async function tabTo(page, control) {
  await control.waitFor();
  for (let stops = 0; stops < STOPS_MAX; stops++) {
    const { reached, unmarked } = await control.evaluate((element) => {
      const focused = document.activeElement;
      const marked = focused.tabIndex < 0 || getComputedStyle(focused).outlineStyle !== 'none';
      return { reached: element === focused, unmarked: !marked && focused.outerHTML };
    });
    assert.equal(unmarked, false);
    if (reached) return;
    await page.keyboard.press('Tab');
  }
  assert.fail(`Tab does not reach ${control}`);
}

async function checkDialog(page, name) {
  const button = opener(page, name);
  await tabTo(page, button);
  const focused = await page.evaluateHandle(() => document.activeElement);
  await page.keyboard.press('Enter');
  const dialog = page.getByRole('dialog');
  await dialog.locator(':focus').waitFor();

  await assertAccessible(page, `the dialog of ${name}`);

  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
  // A refresh may have removed the button, such as "Make leader" of a node that leads by now.
  await eventually(async () => await isFocused(focused) || focused.evaluate((element) => !element.isConnected));
}

test.cluster('all pages and dialogs are accessible, fit 400 px, and work by keyboard', async ({ server, open }) => {
  await fillShop(server, 1);
  await reportBackups(server);
  await putSlowly(server, 'thumbnails/upload', 300);
  // Busy keys are found by samples.
  await eventually(async () => {
    await server.redisAll(Array(200).fill(['GET', PRODUCT]));
    return (await server.json('/v1/admin/top')).nodes[0].windows[1].keys.length > 0;
  });

  const page = await open('', { secret: null });
  await page.getByLabel('Secret', { exact: true }).waitFor();
  await assertAccessible(page, 'the login form');
  await tabTo(page, page.getByLabel('Secret', { exact: true }));
  await page.keyboard.type(server.secret);
  await page.keyboard.press('Enter');
  await loaded(page, VIEWS[0]);

  for (const view of VIEWS) {
    await visit(page, view);
    if (view.name === 'live') {
      await server.put('maintenance', 'on');
      await page.getByRole('table', { name: 'Changes' }).waitFor();
    }
    await assertAccessible(page);
    for (const name of view.dialogs) await checkDialog(page, name);
  }
});

test('the pages of an empty server are accessible, and the keyboard reaches them', async ({ open }) => {
  const page = await open();
  const navigation = page.getByRole('navigation', { name: 'Pages' });
  const contents = {
    Keys: 'The store is empty', Live: 'Changes appear here', Load: 'Busiest keys', Events: 'node1',
    Cluster: 'This is a single server', Shards: 'There are no shards', Storage: 'The store is empty',
    Backups: 'No backup has been reported', Users: 'Requests need no secret', Overview: 'Findings',
  };
  for (const [name, content] of Object.entries(contents)) {
    await tabTo(page, navigation.getByRole('link', { name }));
    await page.keyboard.press('Enter');

    await eventually(() => isFocused(page.getByRole('heading', { name, level: 1 })));
    await page.getByText(content).first().waitFor();
    await assertAccessible(page);
  }
});
