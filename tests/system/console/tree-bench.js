// Measures the time from a click in the tree of keys until the new rows are painted.
import { setTimeout } from 'node:timers/promises';
import { STEPS, step, storeMillion } from './data/million.js';
import { closeBrowser, openTab } from './harness/browser.js';
import { startServer } from './harness/servers.js';
import { readCommandLine } from './harness/setup.js';

const { values } = readCommandLine(`Usage: tests/system/console/tree-bench [OPTION]...
Stores 1,000,000 keys in 1,000 folders, and prints the time from a click in the tree until the new rows are painted.

  --rounds N       how often each step is taken. Default: 11
  --settle N       seconds before the page Keys is opened, in which the server merges the new keys and the browser
                   finishes its own start. Default: 5`, {
  rounds: { type: 'string', default: '11' },
  settle: { type: 'string', default: '5' },
});

const server = await startServer();
await storeMillion(server);
const page = await openTab(server.url, '#/users', []);
await setTimeout(1000 * Number(values.settle));
await page.getByRole('link', { name: 'Keys', exact: true }).click();
await page.getByRole('link', { name: 'f000/' }).waitFor();

const times = STEPS.map(() => []);
for (let round = 0; round < Number(values.rounds); round++) {
  for (const [i, [, label, first]] of STEPS.entries()) times[i].push(await step(page, label, first));
}
await closeBrowser();
await server.stop();

const line = (name, ...cells) => console.log(name.padEnd(24) + cells.map((cell) => cell.padStart(10)).join(''));
line('step', 'median', 'slowest');
for (const [i, [name]] of STEPS.entries()) {
  const sorted = times[i].sort((a, b) => a - b);
  line(name, ...[sorted[sorted.length >> 1], sorted.at(-1)].map((ms) => `${Math.round(ms)} ms`));
}
