// Load: who sends the requests, and why some were slow.
import { dot } from '../lib/chart.js';
import { absent, bar, micros } from '../lib/nodes.js';
import { NUMBERS, rates } from '../lib/rates.js';
import {
  amount, badge, button, card, count, dateTime, decimal, dialog, empty, facts, h, href, may, member, percent, render,
  size, table,
} from './keys/frame.js';
/** @import { BusyList, Load, Reports, Slow, SlowRequest, Top } from '../lib/answers.js' */

export const right = 'monitor';

/** The words and the colour of each stage. @type {Record<string, [string, number]>} */
const STAGES = {
  reading: ['reading the request', 5], memory: ['waiting for memory', 6], leader: ['waiting for the leader', 7],
  key: ['waiting for other writes of the key', 3], disk: ['waiting for the disk', 1],
  replicas: ['waiting for replicas', 2], pacing: ['write pacing', 8], sending: ['sending the answer', 0],
  lock: ['waiting for locks in other shards', 3], prepare: ['waiting for other shards to prepare', 2],
  other: ['other work', 4],
};
/** @param {{stage: string}} s */
const stage = (s) => STAGES[s.stage] ?? [s.stage, 4];

/** @param {any} entry @param {string} name of its member @param {string} [kind] the parameter of the page Keys */
function named(entry, name, kind) {
  const bytes = member(entry, name);
  if (!bytes?.length) return h('span', 'muted', entry.hidden ? '(hidden)' : '–');
  if (kind === 'name') return may('admin') ? h('a', { href: href('users', { name: bytes }) }, bytes) : bytes;
  return kind ? h('a', { class: 'mono', href: href('keys', { [entry.cut ? 'prefix' : kind]: bytes }) },
    bytes, entry.cut && '…') : bytes;
}

/** @param {SlowRequest} r */
const details = (r) => dialog({ title: `${r.operation}: ${micros(r.micros)}`, body: [
  h('p', null, named(r, 'key', 'key')),
  facts([['Ended', dateTime(r.time)], ['Node', r.node], ['Protocol', r.protocol], ['User', r.user ?? '–'],
    ['Client', r.client], ['Request', size(r.requestBytes)], ['Answer', size(r.answerBytes)], ['Outcome', r.outcome],
    r.gcPauseMicros > 0 && ['Pause of the garbage collector', micros(r.gcPauseMicros)]]),
  table('Stages', [['Stage', (s) => stage(s)[0]], ['Share', (s) => bar([s.micros / r.micros, stage(s)[1]]), 'share'],
    ['Time', (s) => micros(s.micros), 'num']], r.stages)] });

/** @param {SlowRequest} r @param {number} longest */
function stages(r, longest) {
  const [most] = [...r.stages].sort((a, b) => b.micros - a.micros);
  return [bar(...r.stages.map((s) => [s.micros / longest, stage(s)[1]])), h('small', null, most && stage(most)[0],
    r.gcPauseMicros > 0 && `; garbage collector: ${micros(r.gcPauseMicros)}`)];
}

/** @param {View} view */
export function show(view) {
  const [busy, late] = [h('div', 'stack'), h('div', 'stack')];
  view.root.append(busy, late);
  /** @type {Reports<Top> | undefined} */
  let top;
  /** @type {Reports<Slow> | undefined} */
  let slow;
  let paused = false;
  let changing = true;
  const limit = () => (view.text('slow') === 'all' ? 256 : 20);
  /** @template {{node: string}} T @param {T[]} nodes */
  const chosen = (nodes) => nodes.filter((n) => [n.node, ''].includes(view.text('node')));

  function drawBusy() {
    if (!top) return;
    const names = [...top.nodes, ...top.missing].map((n) => [n.node, n.node]).sort();
    render(view.tools, names.length > 1 && view.tabs('node', [['', 'All nodes'], ...names]),
      view.tabs('by', [['requests', 'Requests'], ['bytes', 'Bytes']]),
      view.tabs('only', [['', 'Both'], ['reads', 'Reads'], ['writes', 'Writes']]),
      view.tabs('window', [['10s', '10 seconds'], ['5m', '5 minutes']]),
      button(paused ? 'Resume' : 'Pause', () => {
        paused = !paused;
        drawBusy();
        refresh();
      }));
    const windows = chosen(top.nodes).flatMap((n) => n.windows[+(view.text('window') === '5m')] ?? []);
    const bytes = view.text('by') === 'bytes';
    const [read, written] = NUMBERS.slice(bytes ? 2 : 0);
    const format = (/** @type {number} */ n) => (bytes ? `${size(n)}/s` : `${n < 10 ? decimal(n) : count(n)}\xa0/s`);
    /** @param {Load} e */
    const parts = (e) => [view.text('only') === 'writes' ? 0 : e[read], view.text('only') === 'reads' ? 0 : e[written]];
    const weight = (/** @type {Load} */ e) => parts(e)[0] + parts(e)[1];
    const [total] = rates(windows);
    /** @param {BusyList} list @param {string} noun @param {string} [kind] */
    const ranking = (list, noun, kind) => {
      const rows = rates(windows, list).filter(weight).sort((a, b) => weight(b) - weight(a)).slice(0, 8);
      const all = rows.length && Math.max(weight(total), weight(rows[0]));
      return card(`Busiest ${list}`, null, all ? table(`Busiest ${list}`, [
        [noun, (e) => [named(e, 'name', kind), bar(...parts(e).map((n, i) => [n / all, i]))], 'name'],
        ['Share', (e) => percent(weight(e) / all), 'num'],
        ['Reads', (e) => format(e[read]), 'num'], ['Writes', (e) => format(e[written]), 'num'],
      ], rows, (e) => e.id) : empty('No requests in this period.'));
    };
    render(busy, absent(top.missing), total && h('div', 'card totals', facts(NUMBERS.map((n, i) => [
      ['Reads', 'Writes', 'Bytes read', 'Bytes written'][i],
      [dot(i % 2), amount(i > 1 ? `${size(total[n])}/s` : `${decimal(total[n])}\xa0/s`)]]))),
    h('div', 'grid', ranking('keys', 'Key', 'key'), ranking('prefixes', 'Prefix', 'prefix'),
      ranking('users', 'User', 'name'), ranking('clients', 'Address')));
  }

  function drawSlow() {
    if (!slow) return;
    const [{ thresholdMicros }] = slow.nodes;
    const rows = chosen(slow.nodes).flatMap(({ node, requests }) => requests.map((r) => ({ ...r, node })))
      .sort((a, b) => Date.parse(b.time) - Date.parse(a.time)).slice(0, limit());
    const longest = Math.max(...rows.map((r) => r.micros));
    render(late, card('Slow requests', view.tabs('slow', [['', 'Newest 20'], ['all', 'Newest 256']]),
      rows.length ? table('Slow requests', [
        ['Ended', (r) => dateTime(r.time).slice(Date.now() - Date.parse(r.time) > 432e5 ? 0 : 11), 'time wide'],
        ['Request', (r) => [r.operation, ' ', named(r, 'key', 'key'), ' ',
          r.outcome !== 'ok' && badge('warn', r.outcome)]],
        ['Sender', (r) => [r.user, ' ', h('small', null, r.client)], 'wide'],
        ['Node', (r) => r.node],
        ['Where the time went', (r) => stages(r, longest), 'share'],
        ['Duration', (r) => h('button', { class: 'link', onclick: () => details(r) }, amount(micros(r.micros))), 'num'],
      ], rows, (r) => `${r.node} ${r.id} ${r.time}`) : empty(thresholdMicros < 0
        ? 'The server runs with --slow-request=off.' : `No request took more than ${micros(thresholdMicros)}.`)));
  }

  /** @param {Reports<Slow>} [answer] */
  const newest = (answer) => String(answer?.nodes.map((n) => n.requests[0]?.time + n.node));
  const refresh = view.poll(async () => {
    if (paused) return;
    top = await view.get('v1/admin/top', { nodes: 'all' });
    drawBusy();
    // While nothing is slow, one entry of each node is enough to see that.
    const ask = (/** @type {number} */ n) => view.get('v1/admin/slow', { nodes: 'all', limit: n });
    if (!changing && newest(await ask(1)) === newest(slow)) return;
    const answer = await ask(limit());
    changing = newest(answer) !== newest(slow);
    slow = answer;
    drawSlow();
  }, () => (limit() > 20 ? 10000 : 4000));
  view.onchange = () => {
    drawBusy();
    drawSlow();
    changing = true;
    refresh();
  };
}
