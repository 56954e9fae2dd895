// Overview: health, charts, events, nodes and findings.
import { chart } from '../lib/chart.js';
import { History } from '../lib/history.js';
import { absent, allNodes, findings, known, lag, micros, role, tone } from '../lib/nodes.js';
import { rates } from '../lib/rates.js';
import { card, count, decimal, duration, empty, h, member, note, percent, render, size, table } from './keys/frame.js';
import { health } from './overview/health.js';
import { unfinishedMove } from './overview/move.js';
import { pastFailures, recentEvents, recentList } from './overview/recent.js';
/** @import { Cluster, Finding, Findings, Job, Reports, Shard, Top } from '../lib/answers.js' */

export const right = 'monitor';

/** @param {number} n */
const time = (n) => duration(n * 1000);

/**
 * Title, format, least top of the axis, and series. One series gets a line for each node.
 * @type {[string, (n: number) => string, number, string | Record<string, string>][]}
 */
const CHARTS = [
  ['Requests per second', decimal, 4,
    { Reads: 'reads', Puts: 'puts', Ranges: 'ranges', 'Other writes': 'increments batches deletes' }],
  ['Latency', time, 0.001,
    { 'Read p99': 'readP99', 'Write p99': 'writeP99', 'Read p50': 'readP50', 'Write p50': 'writeP50' }],
  ['Errors per second', decimal, 1, { 'Wrong or forbidden': 'refusals', 'Server errors': 'errors' }],
  ['Fsync, p99', time, 0.001, 'fsyncP99'],
  ['Lag in log entries', count, 4, 'lag'],
  ['Connections', count, 4, 'connections'],
  ['Data on disk', size, 4096, 'fileBytes'],
  ['Free disk', size, 4096, 'freeBytes'],
  ['Memory', size, 4096, 'residentBytes'],
  ['Processor', percent, 0.2, 'processor'],
];

/** The rate of a flooded key, as in `varve top`. */
const FLOOD = 100;

/** @param {Reports<Top>} top */
function flood({ nodes }) {
  const windows = nodes.map((n) => n.windows[0]);
  const [[all], [key], ...rest] = /** @type {const} */ ([undefined, 'keys', 'users', 'clients']).map((list) =>
    rates(windows, list).map((e) => ({ n: e.reads + e.writes, name: member(e, 'name') })).sort((a, b) => b.n - a.n));
  const least = 0.7 * key?.n;
  const named = rest.map((list, i) =>
    list.filter((s) => s.n >= least).map((s) => ({ ...s, kind: i ? 'client ' : 'user ' })));
  const others = named.some((list) => list[0] && list.reduce((n, s) => n - s.n, all.n) >= least);
  return key?.n >= Math.max(FLOOD, 0.3 * all.n) && note('warn',
    key.name ? ['The key ', key.name] : 'A key that you may not read',
    ` gets ${percent(Math.min(1, key.n / all.n))} of all requests. `,
    named.flat()[0] && [named.flat().map((s, i) => [i ? ', ' : 'Possible senders: ', s.kind, s.name]),
      others ? ', or several smaller ones. ' : '. '],
    h('a', { href: '#/load' }, 'Show the load'));
}

/** @param {View} view */
export function show(view) {
  const [top, flooded, bottom] = [h('div', 'stack'), h('div', 'stack'), h('div', 'stack')];
  const [failures, recent] = [h('div', 'stack'), h('section', 'card recent')];
  const charts = CHARTS.map(([title, format, least]) => chart(title, format, view.signal, least));
  const histories = [new History(view), new History(view, true)];
  const history = () => histories[+(view.text('period') === '1d')];
  /** @type {Cluster | undefined} */
  let cluster;
  /** @type {Findings | undefined} */
  let found;
  /** @type {Finding[]} */
  let moves = [];
  /** @type {Shard[]} */
  let shards = [];
  /** @type {Job[]} */
  let jobs = [];
  let waited = true;
  view.root.append(top, flooded, failures, h('div', 'grid charts', charts.map((c) => c.element), recent), bottom);

  function describe() {
    const [c, f, past] = [cluster, found, history()];
    render(view.tools, past.nodes.size > 1 && view.tabs('node', [['', 'All nodes'], ...[...past.nodes.keys()]
      .map((name) => [name, name])]), view.tabs('period', [['10m', '10 minutes'], ['1d', '1 day']]));
    if (!c || !f) return;
    const all = [...f.findings.filter(tone), ...moves, ...f.findings.filter((each) => !tone(each))];
    const [style, sentence] = health(c, all, shards, jobs);
    const measured = (/** @type {string} */ id) => f.nodes.find((n) => n.node === id);
    const onclick = () => /** @type {HTMLElement} */ (bottom.lastChild).scrollIntoView();
    render(top, h('div', `note head health ${style}`, h('p', { role: 'status' }, sentence),
      h('div', 'row', c.sharded && style !== 'good'
        && h('a', { class: 'button small', href: '#/shards' }, 'Show the shards'),
        all.some(tone) && h('button', { class: 'small', onclick }, 'Show the remedy'))), absent(past.missing));
    render(bottom, card('Nodes', null, table('Nodes', [
      ['Node', (m) => [h('b', null, m.id), m.trouble && h('p', 'muted', m.trouble)]],
      ['Role', (m) => role(c, m)],
      ['Version', (m) => m.version, 'wide'],
      ['Requests', (m) => known(past.last(m.id).requests, (n) => `${decimal(n)}\xa0/s`), 'num wide'],
      ['Lag', (m) => lag(past, m), 'num wide'],
      ['Fsync', (m) => known(measured(m.id)?.syncMicros, micros), 'num'],
      ['Free disk', (m) => known(measured(m.id)?.freeBytes, size), 'num'],
    ], allNodes(c), (m) => m.id)),
    card('Findings', null, all.length ? findings(all) : empty('The checks found no problem.')));
  }

  function draw() {
    const past = history();
    const all = [...past.nodes.keys()];
    const nodes = all.includes(view.text('node')) ? [view.text('node')] : all;
    CHARTS.forEach(([, format, , series], i) => charts[i].draw(past.times, typeof series === 'string'
      ? nodes.map((node) => ({
        label: node, color: all.indexOf(node), values: series === 'lag' ? past.lag(node) : past.values([node], series),
      }))
      : Object.entries(series).map(([label, names], n) => ({
        label, color: format === time ? n % 2 : n, dashed: names.endsWith('P50'),
        values: past.values(nodes, names, format !== decimal),
      }))));
    describe();
  }

  view.onchange = view.poll(async () => {
    const { length } = history().missing;
    await history().refresh();
    draw();
    if (history().missing.length !== length) check();
    const busy = [...history().nodes.keys()].reduce((n, id) => n + (history().last(id).requests ?? 0), 0) >= FLOOD;
    waited = !busy || !waited; // Every second time, and only under load.
    if (!busy) render(flooded);
    else if (!waited) render(flooded, flood(await view.get('v1/admin/top', { nodes: 'all' })));
  }, () => (history().day ? 30000 : 5000));
  const check = view.poll(async () => {
    [cluster, found] = await Promise.all([view.get('v1/cluster'), view.get('v1/admin/findings', { nodes: 'all' })]);
    if (cluster?.sharded) ({ shards, jobs } = await view.get('v1/shards'));
    describe();
  }, 10000);
  view.poll(async () => {
    moves = await unfinishedMove(view);
    describe();
  }, 10000);
  view.poll(async () => {
    const events = await recentEvents(view);
    render(failures, pastFailures(events));
    render(recent, recentList(events));
    for (const each of charts) each.mark(events);
  }, 15000);
}
