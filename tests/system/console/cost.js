import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { closeBrowser, openTab } from './harness/browser.js';
import { startCluster, startServer } from './harness/servers.js';
import { readCommandLine } from './harness/setup.js';
import { fillShop, reportBackups } from './harness/shop.js';
import { VIEWS } from './harness/views.js';

const { values, positionals } = readCommandLine(`Usage: bench/console [OPTION]... [PAGE]...
Prints the processor time of an idle server with 45,000 keys: without a console, and with every PAGE (default: all) open
in Chromium. The two take turns, because the compiler of the JVM takes less and less time. The first seconds of a page,
in which it loads, are not counted. Background work can take more time than a page, so the median of the rounds
counts. Needs Linux.

  --cluster        measures three nodes with users and TLS. The first node serves the console
  --seconds N      the length of each measurement. Default: 10
  --rounds N       how often each page is measured. Default: 3
  --warm-up N      the seconds for which all pages are open before. Default: 120`, {
  cluster: { type: 'boolean' },
  seconds: { type: 'string' },
  rounds: { type: 'string' },
  'warm-up': { type: 'string' },
});

const LOADING_MS = 2000;
const TICKS_PER_SECOND = Number(execFileSync('getconf', ['CLK_TCK']));

/** The user and system time in a file `stat`. They are the fields 14 and 15; the name before them may have spaces. */
function secondsIn(stat) {
  const fields = stat.split(') ').at(-1).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

const processorSeconds = ({ pid }) => secondsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'));

function compilerSeconds({ pid }) {
  let seconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8');
      if (stat.includes(' CompilerThre')) seconds += secondsIn(stat);
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes(error.code)) throw error; // Otherwise the thread has ended.
    }
  }
  return seconds;
}

function median(numbers) {
  const sorted = [...numbers].sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

const server = await (values.cluster ? startCluster() : startServer());
await fillShop(server, 100);
await reportBackups(server);
const views = VIEWS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const faults = [];
const open = (view) => openTab(server.url, view.address, faults, { secret: server.secret });

const [first] = server.nodes;
const columns = [...server.nodes.map(({ id }) => id), `compiler of ${first.id}`];
const times = () => [...server.nodes.map(processorSeconds), compilerSeconds(first)];

/** Returns the share of one processor for each column, in percent. */
async function measure() {
  await sleep(LOADING_MS);
  const [start, before] = [performance.now(), times()];
  await sleep(1000 * Number(values.seconds ?? 10));
  const seconds = (performance.now() - start) / 1000;
  return times().map((time, i) => 100 * (time - before[i]) / seconds);
}

const tabs = [];
for (const view of views) tabs.push(await open(view));
await sleep(1000 * Number(values['warm-up'] ?? 120));
for (const page of tabs) await page.context().close();

const row = (name, cells) => console.log(name.padEnd(12) + cells.map((cell) => cell.padStart(18)).join(''));
console.log('Percent of one processor. In brackets: the difference from the mean of "none" before and after the page');
row('page', columns);
const percent = (shares) => shares.map((share) => share.toFixed(2));
let before = await measure();
row('none', percent(before));
const costs = new Map(views.map((view) => [view, []]));
for (let round = 0; round < Number(values.rounds ?? 3); round++) {
  for (const view of views) {
    const page = await open(view);
    const shares = await measure();
    await page.context().close();
    const after = await measure();
    const added = shares.map((share, i) => share - (before[i] + after[i]) / 2);
    costs.get(view).push(added);
    row(view.name, percent(shares).map((share, i) => `${share} (${percent(added)[i]})`));
    row('none', percent(after));
    before = after;
  }
}
console.log('\nWhat each page adds: medians of the rounds');
for (const [{ name }, rounds] of costs) row(name, percent(columns.map((_, i) => median(rounds.map((r) => r[i])))));

await closeBrowser();
await server.stop();
for (const fault of faults) console.error(fault);
process.exitCode = faults.length > 0 ? 1 : 0;
