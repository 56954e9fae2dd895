import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { closeBrowser, openTab } from './harness/browser.js';
import { startCluster } from './harness/servers.js';
import { ROOT, readCommandLine } from './harness/setup.js';
import { fillShop, putSlowly, reportBackups, startLoad } from './harness/shop.js';
import { VIEWS, opener, visit } from './harness/views.js';

const { values, positionals } = readCommandLine(`Usage: tests/system/console/screenshots [OPTION]... [PAGE]...
Starts three nodes with the data and the load of a web shop, and takes the screenshot of the tour, docs/console.png.

  --all DIR        instead saves every PAGE (default: all) in light, in dark and at 400 px into DIR
  --dialogs        with --all, also saves their dialogs
  --seconds N      how long the load runs before. Default: 660, so the charts omit the start; 20 with --all`, {
  all: { type: 'string' },
  dialogs: { type: 'boolean' },
  seconds: { type: 'string' },
});

const LOOKS = { light: { scheme: 'light' }, dark: { scheme: 'dark' }, narrow: { width: 400 } };

/** Lets a page draw what arrives after its first data, such as the sizes of folders or the changes of Live. */
const SETTLE_MS = 800;

const cluster = await startCluster();
const secrets = await fillShop(cluster, 100);
await reportBackups(cluster);
const stopLoad = startLoad(cluster, secrets);
const loadMs = 1000 * Number(values.seconds ?? (values.all ? 20 : 660));
const faults = [];

async function show(page, view) {
  await visit(page, view);
  await sleep(SETTLE_MS);
}

async function saveAll(directory) {
  await sleep(loadMs);
  for (const [n, pause] of [340, 180, 720].entries()) await putSlowly(cluster, `thumbnails/P-${1300 + n}`, pause);
  for (const [look, options] of Object.entries(LOOKS)) {
    const page = await openTab(cluster.url, '', faults, { secret: cluster.secret, ...options });
    for (const view of VIEWS.filter(({ name }) => positionals.length === 0 || positionals.includes(name))) {
      await show(page, view).catch((error) => faults.push(`${view.name}: ${error.message}`));
      await page.screenshot({ path: join(directory, `${view.name}-${look}.png`), fullPage: true });
      for (const [n, name] of (values.dialogs ? view.dialogs : []).entries()) {
        await opener(page, name).click();
        await page.getByRole('dialog').waitFor();
        await page.screenshot({ path: join(directory, `${view.name}-dialog${n + 1}-${look}.png`) });
        await page.keyboard.press('Escape');
      }
    }
    await page.context().close();
  }
}

async function saveForReadme() {
  const page = await openTab(cluster.url, '', faults, { secret: cluster.secret, width: 1200, height: 664 });
  await sleep(loadMs); // The browser is open already, so its start is not in the charts either.
  await show(page, VIEWS[0]);
  await page.screenshot({ path: join(ROOT, 'docs/console.png') });
}

await (values.all ? saveAll(values.all) : saveForReadme());
await closeBrowser();
await stopLoad();
await cluster.stop();
for (const fault of faults) console.error(fault);
process.exitCode = faults.length > 0 ? 1 : 0;
