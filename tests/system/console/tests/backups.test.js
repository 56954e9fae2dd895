// The page Backups, and the undo of a deleted prefix.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openDialog, paste, press, submit } from '../harness/actions.js';
import { assertAccessible, eventually, startServer, test } from '../harness/index.js';
import { VARVE } from '../harness/node.js';
import { scratch } from '../harness/setup.js';

const ago = (minutes) => new Date(Date.now() - minutes * 60_000).toISOString();
const repository = (page, name) => page.getByRole('region', { name: `Repository ${name}`, exact: true });

/** Reports a repository whose archive reaches to some minutes ago. */
const report = (server, location, minutes, more) => server.call('PUT', '/v1/backup/status', { body: {
  repository: { location, host: 'db1' }, backup: ago(300), archive: ago(minutes), verified: ago(200),
  archiver: { version: '0.6.0', level: 9 },
  intervalMillis: 10_000, periods: [{ from: ago(300), to: ago(minutes) }], ...more,
} });

test.both('Backups judges each repository alone, and warns when doctor does', async ({ server, open }) => {
  const page = await open('#/backups');
  const verdict = page.locator('.health');
  await verdict.getByText('No backup has been reported.').waitFor();

  await report(server, '/mnt/a', 0, { drill: { time: ago(180), durationMillis: 81_000, moment: ago(181) } });
  await page.reload();
  await verdict.getByText('The backups work.').waitFor();
  await repository(page, '/mnt/a').getByText(/passed in 81\ss, 3\sh ago/).waitFor();

  const dead = '/mnt/a <img src=x>';
  await report(server, dead, 30, { failures: [{ task: 'archive', time: ago(30), message: '<b>No space</b> left.' }] });
  await page.reload();
  await repository(page, dead).getByText(/^Archiving the log has failed since .*<b>No space<\/b> left\.$/).waitFor();
  assert.notEqual(await repository(page, dead).locator('.badge').innerText(), 'working');
  assert.equal(await repository(page, '/mnt/a').locator('.badge').innerText(), 'working');
  const { findings } = await server.json('/v1/admin/findings?nodes=all');
  const sentence = await verdict.innerText();
  assert.ok(findings.some((f) => f.severity !== 'note' && sentence.startsWith(f.message)), sentence);
  assert.equal(await page.locator('main img').count(), 0);
  await assertAccessible(page);

  const dialog = await openDialog(page, `Drop: ${dead}`);
  if (!server.secret) {
    await paste(server, dialog, 'varve');
    assert.equal((await server.json('/v1/backup/status')).repositories.length, 1);
    await report(server, dead, 30);
  }
  await submit(dialog, 'Drop');
  await verdict.getByText('The backups work.').waitFor();
  assert.equal(await repository(page, dead).count(), 0);
});

test.both('Backups shows what can be restored, and the command for a moment', async ({ server, open }) => {
  const periods = [
    { from: '2020-01-01T02:00:00Z', to: '2020-01-03T10:00:00.500Z' },
    { from: '2020-01-05T02:00:00Z', to: '2020-01-06T02:00:00Z' },
  ];
  const backups = ['2020-01-01T02:00:00Z', '2020-01-04T02:00:00Z', '2020-01-05T02:00:00Z']
    .map((time, n) => ({ name: `backup-${n}`, time, sizeBytes: 1000, spoiled: n === 1 }));
  await report(server, 's3://other/kv', 0);
  await report(server, '/mnt/$(my) backups', 0, { periods, backups });
  const page = await open('#/backups');
  await page.getByRole('link', { name: '/mnt/$(my) backups' }).click();
  const restores = (time) =>
    page.getByText(`varve restore '/mnt/$(my) backups' --data restored --to ${time}`).waitFor();
  await restores('2020-01-06T02:00:00');
  assert.equal(await page.locator('.timeline div').count(), 2);
  assert.equal(await page.locator('.timeline span').count(), 3);
  assert.equal(await page.locator('.timeline .spoiled').count(), 1);

  await page.getByLabel('Moment to restore').fill('2020-01-02T12:30:15');
  await restores('2020-01-02T12:30:15');
  await page.getByLabel('Moment to restore').fill('2020-01-04T00:00:01');
  await page.getByText('This moment cannot be restored.').waitFor();
  await restores('2020-01-03T10:00:00.500Z');
  await page.getByRole('link', { name: 's3://other/kv' }).click();
  await page.getByLabel('Moment to restore').fill(ago(10).slice(0, 17) + '01');
  await page.getByText('varve restore s3://other/kv').waitFor();
  await page.getByText('Add --s3-endpoint with the URL of db1.').waitFor();
});

test('Backups takes a listed time, and proposes the repository that reaches furthest', async ({ server, open }) => {
  // The second backup lies in the hour that the clocks of Berlin repeat.
  const times = ['2020-10-24T00:30:07.812Z', '2020-10-25T01:30:07.345Z'];
  const nightly = { archive: null, archiver: undefined, periods: times.map((time) => ({ from: time, to: time })),
    backups: times.map((time, n) => ({ name: `backup-${n}`, time, sizeBytes: 1000, spoiled: false })) };
  await report(server, '/mnt/a-nightly', 0, nightly);
  await report(server, '/mnt/live', 0);
  await report(server, '/mnt/z-nightly', 60);
  const page = await open('#/backups', { timezone: 'Europe/Berlin' });
  const restores = (name, time = '') => page.getByText(`varve restore ${name} --data restored --to ${time}`).waitFor();
  await restores('/mnt/live');
  assert.equal(await page.locator('.tabs [aria-current]').innerText(), '/mnt/live');

  await page.getByRole('link', { name: '/mnt/a-nightly' }).click();
  await restores('/mnt/a-nightly', times[1]);
  const periods = page.getByRole('table', { name: 'Periods that can be restored' });
  const listed = (await periods.locator('td:first-child').allInnerTexts()).toReversed();
  for (const [i, time] of times.entries()) {
    await page.getByLabel('Moment to restore').fill(listed[i].replace(' ', 'T'));
    await restores('/mnt/a-nightly', time);
    assert.equal(await page.getByText('This moment cannot be restored').count(), 0);
  }
  await page.locator('.timeline span').last().dispatchEvent('click');
  await page.waitForURL(/01(:|%3A)30/);

  const other = await open(`#/backups?at=${times[0].replace('.812', '')}`);
  await other.getByText(`varve restore /mnt/a-nightly --data restored --to ${times[0]}`).waitFor();
});

test('the command for the listed time of a real backup restores it', async ({ server, open }) => {
  const directory = mkdtempSync(join(scratch, 'nightly-'));
  await server.put('city', 'Turku');
  await promisify(execFile)(VARVE, ['backup', 'create', join(directory, 'nightly'), '--url', server.url]);
  const page = await open('#/backups');
  const periods = page.getByRole('table', { name: 'Periods that can be restored' });
  const listed = await periods.getByRole('cell').first().innerText();
  await page.getByLabel('Moment to restore').fill('2020-01-01T00:00:01');
  await page.getByText('This moment cannot be restored').waitFor();
  await page.getByLabel('Moment to restore').fill(listed.replace(' ', 'T').replace(/:00$/, ''));
  await page.getByText('This moment cannot be restored').waitFor({ state: 'hidden' });

  await paste(server, page.getByRole('main'), 'restore', '', directory);
  assert.ok(existsSync(join(directory, 'restored')));
});

test('the dialog of a delete says what a backup can undo', async ({ server, open }) => {
  await server.put('tmp/a', '1');
  async function says(text, options) {
    const dialog = await openDialog(await open('#/keys?prefix=tmp/', options), 'Delete prefix');
    await dialog.getByText(text).waitFor();
  }
  await says('You cannot undo this: no backup has been reported.');
  await report(server, '/mnt/a', 30);
  await says(/^No log archive runs\..* Run it on db1.* Later writes would be lost\.$/);
  await says('You need the right monitor', { secret: await server.addUser('app', [{ write: 'tmp/' }]) });
});

test('the commands that undo a delete and restore a store work when pasted', async ({ open, atEnd }) => {
  const server = await startServer(); // The archiver would make the shared server keep its log.
  const directory = mkdtempSync(join(scratch, 'undo-'));
  await server.put('my tmp/a', 'old');
  const words = ['backup', 'run', join(directory, 'my backups'), '--url', server.url, '--interval', '1s'];
  const archiver = spawn(VARVE, words, { stdio: 'ignore' });
  const ended = once(archiver, 'exit');
  atEnd(() => archiver.kill('SIGKILL'));
  atEnd(() => ended.then(() => server.stop()));
  await eventually(async () => (await server.json('/v1/backup/status')).repositories.some((each) => each.archive
    && each.periods.length > 0));

  const page = await open('#/keys?prefix=my%20tmp/', { node: server.nodes[0] });
  const dialog = await openDialog(page, 'Delete prefix');
  await dialog.getByText('The log archive can undo this.').waitFor();
  await assertAccessible(page);
  await server.call('DELETE', '/v1/key?key=my%20tmp/a');
  await paste(server, dialog, 'restore');
  assert.equal(String(await server.get('my tmp/a')), 'old');

  await server.put('my tmp/b', 'written just before the delete');
  await press(dialog, 'Delete');
  await submit(dialog, 'Delete anyway');
  assert.equal(await server.get('my tmp/b'), null);
  await eventually(() => paste(server, page.getByRole('main'), 'restore'));
  assert.equal(String(await server.get('my tmp/b')), 'written just before the delete');

  await page.getByRole('link', { name: 'Backups' }).click();
  await page.getByText('The backups work.').waitFor();
  await paste(server, page.getByRole('main'), 'restore', '', directory);
  assert.ok(existsSync(join(directory, 'restored')));
});
