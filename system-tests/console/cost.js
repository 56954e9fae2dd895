import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { closeBrowser, openTab } from './harness/browser.js';
import { startCluster, startServer } from './harness/servers.js';
import { readCommandLine } from './harness/setup.js';
import { fillShop } from './harness/shop.js';
import { VIEWS } from './harness/views.js';

const { values, positionals } = readCommandLine(`Usage: bench/console [OPTION]... [PAGE]...
Prints the processor time of an idle server with 45,000 keys: without a console, and with every PAGE (default: all) open
in Chromium. The two take turns, because the compiler of the JVM takes less and less time. The first seconds of a page,
in which it loads, are not counted. Needs Linux.

  --cluster        measures three nodes with users and TLS. The first node serves the console
  --seconds N      the length of each measurement. Default: 30
  --warm-up N      the seconds for which all pages are open before. Default: 300`, {
  cluster: { type: 'boolean' },
  seconds: { type: 'string' },
  'warm-up': { type: 'string' },
});

const LOADING_MS = 2000;
const TICKS_PER_SECOND = Number(execFileSync('getconf', ['CLK_TCK']));

/** The user and system time of a process. They are the fields 14 and 15; the name before them may have spaces. */
function processorSeconds({ pid }) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

const server = await (values.cluster ? startCluster() : startServer());
await fillShop(server, 100);
const views = VIEWS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const faults = [];
const open = (view) => openTab(server.url, view.address, faults, { secret: server.secret });

/** Returns the share of one processor that each node takes, in percent. */
async function measure() {
  await sleep(LOADING_MS);
  const [start, before] = [performance.now(), server.nodes.map(processorSeconds)];
  await sleep(1000 * Number(values.seconds ?? 30));
  const seconds = (performance.now() - start) / 1000;
  return server.nodes.map((node, i) => 100 * (processorSeconds(node) - before[i]) / seconds);
}

const tabs = [];
for (const view of views) tabs.push(await open(view));
await sleep(1000 * Number(values['warm-up'] ?? 300));
for (const page of tabs) await page.context().close();

const row = (name, cells) => console.log(name.padEnd(12) + cells.map((cell) => cell.padStart(18)).join(''));
console.log('Percent of one processor. In brackets: the difference from the mean of "none" before and after the page');
row('page', server.nodes.map(({ id }) => id));
const percent = (shares) => shares.map((share) => share.toFixed(2));
let before = await measure();
row('none', percent(before));
for (const view of views) {
  const page = await open(view);
  const shares = await measure();
  await page.context().close();
  const after = await measure();
  const added = percent(shares.map((share, i) => share - (before[i] + after[i]) / 2));
  row(view.name, percent(shares).map((share, i) => `${share} (${added[i]})`));
  row('none', percent(after));
  before = after;
}

await closeBrowser();
await server.stop();
for (const fault of faults) console.error(fault);
process.exitCode = faults.length > 0 ? 1 : 0;
