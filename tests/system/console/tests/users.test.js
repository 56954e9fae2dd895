// The page Users.
import assert from 'node:assert/strict';
import { openDialog, paste, press, submit } from '../harness/actions.js';
import { ADMIN, assertAccessible, eventually, logIn, test } from '../harness/index.js';

const whoami = async (server, secret) => (await server.request('GET', '/v1/whoami', { secret })).status;
const rightRow = (page, name) => page.getByRole('table', { name: 'Rights' }).getByRole('row', { name });

/** Reads a secret from the dialog that shows it, and closes that. */
async function takeSecret(page) {
  const secret = await page.locator('[data-secret]').textContent();
  await submit(page.getByRole('dialog'), 'Close');
  assert.ok(!(await page.content()).includes(secret), 'the secret is shown once');
  return secret;
}

test.both('adds a user, changes rights and secrets, and removes the user', async ({ server, open }) => {
  const page = await open('#/users');
  let dialog = await openDialog(page, 'Add user');
  await dialog.getByLabel('Name').fill('app');
  await dialog.getByLabel('Right').selectOption('write');
  await dialog.getByLabel('Prefix').fill('app/');
  await press(dialog, 'Add user');
  await page.locator('[data-secret]').waitFor();
  if (!server.secret) await assertAccessible(page);
  const first = await takeSecret(page);
  assert.equal(await whoami(server, first), 200);

  dialog = await openDialog(page, 'Grant a right');
  await dialog.getByLabel('Right').selectOption('monitor');
  await submit(dialog, 'Grant');
  await rightRow(page, 'monitor').waitFor();
  await submit(await openDialog(page, 'Revoke', rightRow(page, 'write app/')), 'Revoke');
  assert.deepEqual((await server.json('/v1/users/app')).rights, [{ monitor: true }]);

  dialog = await openDialog(page, 'New secret');
  await dialog.getByLabel('Expires in').fill('90d');
  await press(dialog, 'Create secret');
  const second = await takeSecret(page);
  const secrets = page.getByRole('table', { name: 'Secrets' });
  await secrets.getByText(/in 90\sd/).waitFor();
  if (!server.secret) await assertAccessible(page);
  await submit(await openDialog(page, 'Remove', secrets.getByRole('row', { name: first.split('_')[1] })), 'Remove');
  assert.deepEqual([await whoami(server, first), await whoami(server, second)], [401, 200]);

  await eventually(async () => await secrets.getByRole('button').count() === 1);
  for (const verb of ['Disable', 'Enable']) {
    const dialog = await openDialog(page, verb);
    assert.equal(await dialog.getByText('All requests of this user fail').isVisible(), verb === 'Disable');
    await submit(dialog, verb);
    assert.equal((await server.json('/v1/users/app')).disabled, verb === 'Disable');
  }
  await submit(await openDialog(page, 'Remove user'), 'Remove');
  await page.getByRole('link', { name: 'app', exact: true }).waitFor({ state: 'detached' });
  assert.equal((await server.request('GET', '/v1/users/app')).status, 404);
});

test('Users overwrites neither a user nor the change of another administrator', async ({ server, open }) => {
  await server.addUser('app', [{ read: 'a/' }]);
  const page = await open('#/users?name=app');
  let dialog = await openDialog(page, 'Add user');
  await dialog.getByLabel('Name').fill('app');
  await press(dialog, 'Add user');
  await dialog.getByText('This user exists.').waitFor();
  await submit(dialog, 'Cancel');

  dialog = await openDialog(page, 'Grant a right');
  await dialog.getByLabel('Prefix').fill('c/');
  await server.call('PUT', '/v1/users/app', { body: { rights: [{ read: 'b/' }] } });
  await eventually(async () => { // The page refuses until it has read the other change.
    if (await dialog.isVisible()) await dialog.getByRole('button', { name: 'Grant' }).click({ timeout: 1000 });
    assert.deepEqual((await server.json('/v1/users/app')).rights, [{ read: 'b/' }, { read: 'c/' }]);
  });
});

test.cluster('Users keeps the last administrator, and names its right to others', async ({ server, open }) => {
  const page = await open(`#/users?name=${ADMIN}`);
  const dialog = await openDialog(page, 'Remove user');
  await dialog.getByText('You are this user.').waitFor();
  await press(dialog, 'Remove');
  await dialog.getByText('Nothing was changed. Give another user the right admin and a secret first.').waitFor();
  await submit(dialog, 'Cancel');
  await press(await openDialog(page, 'Remove'), 'Remove');
  await dialog.getByText('Nothing was changed. Create a new secret first.').waitFor();
  assert.equal(await whoami(server, server.secret), 200);

  const other = await open('#/users', { secret: await server.addUser('app', [{ monitor: true }]) });
  await other.getByText('This page needs the right admin').waitFor();
});

test('a server without users needs no secret, and its first user gets one', async ({ server, open }) => {
  const page = await open('#/users');
  await press(page, 'Log in');
  for (const text of ['anything', 'zwei Wörter']) {
    await page.getByLabel('Secret', { exact: true }).fill(text);
    const answer = page.waitForResponse((each) => 'authorization' in each.request().headers());
    await page.keyboard.press('Enter');
    await answer;
    await page.getByText('This server needs no secret.').waitFor();
  }
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);

  // The secret of a removed user is ignored in the same way.
  await logIn(page, await server.addUser('former', [{ admin: true }]));
  await server.call('DELETE', '/v1/users/former');
  await page.getByRole('button', { name: 'Log out' }).waitFor({ state: 'detached' });
  const dialog = await openDialog(page, 'Add user');
  await dialog.getByLabel('Name').fill('app');
  await press(dialog, 'Add user');
  assert.equal(await whoami(server, await takeSecret(page)), 200);
});

for (const [program, add] of [['curl', test.cluster], ['varve', test]]) {
  add(`the ${program} commands of Users work when pasted`, async ({ server, open }) => {
    const page = await open('#/users?name=-app');
    const user = () => server.json('/v1/users/-app');
    async function run(button, fields = {}) {
      const dialog = await openDialog(page, button);
      for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
      const output = await paste(server, dialog, program);
      await submit(dialog, 'Cancel');
      return output;
    }

    await run('Add user', { Name: '-app' });
    await run('Grant a right', { Prefix: 'it\'s $HOME/' });
    assert.deepEqual((await user()).rights, [{ read: '' }, { read: 'it\'s $HOME/' }]);
    const [secret] = /vrv_[\w-]+/.exec(await run('New secret', { 'Expires in': '1d' }));
    assert.equal(await whoami(server, secret), 200);
    await run('Remove user');
    assert.equal((await server.request('GET', '/v1/users/-app')).status, 404);
  });
}
