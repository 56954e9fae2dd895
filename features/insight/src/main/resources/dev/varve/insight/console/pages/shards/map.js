// The drawing of shards by node, and the tables of the retired shards and of the nodes.
import { h } from '../../lib/dom.js';
import { keyBound } from '../../lib/events.js';
import { count, decimal, size } from '../../lib/format.js';
import { bar } from '../../lib/nodes.js';
import { isLost, jobOf } from '../../lib/shards.js';
import { amount, badge, card, table } from '../../lib/ui.js';
/** @import { Replica, RetiredShard, Shard, ShardNode } from '../../lib/answers.js' */
/** @import { Actions } from './actions.js' */

const PAGE_SHARDS = 50;

/** With more nodes, their names stand upright. */
const LEVEL_NAMES_MAX = 8;

/** The sign and the class of each tile, by its meaning. */
const TILES = {
  leads: ['L', 'leads'], follows: ['', 'good'], 'catches up': ['+', 'warn'], 'waits for a leader': ['?', 'warn'],
  leaves: ['−', ''], 'is away': ['×', 'bad'], 'is lost': ['!', 'bad'],
};

/** @param {Shard} shard @param {Replica} replica @returns {keyof typeof TILES} */
function meaning({ leader, starting }, replica) {
  const { state } = replica;
  if (starting && state === 'missing') return 'catches up';
  if (isLost(replica)) return state === 'silent' ? 'is away' : 'is lost';
  if (state === 'leaving') return 'leaves';
  if (!leader && (state === 'follower' || state === 'behind')) return 'waits for a leader';
  return state === 'leader' ? 'leads' : state === 'follower' ? 'follows' : 'catches up';
}

/** @param {Shard} shard @param {string} node */
function tile(shard, node) {
  const replica = shard.replicas.find((each) => each.node === node);
  if (!replica) return null;
  const words = meaning(shard, replica);
  const [sign, style] = TILES[words];
  const title = [`${node}: ${replica.state}`, !isLost(replica) && size(replica.sizeBytes),
    replica.lag > 0 && `lag ${count(replica.lag)}`, replica.trouble].filter(Boolean).join(', ');
  return h('span', { class: `tile ${style}`, role: 'img', 'aria-label': `${node} ${words}`, title }, sign);
}

const legend = () => h('div', 'legend', Object.entries(TILES).map(([words, [sign, style]]) =>
  h('span', null, h('span', { class: `tile ${style}`, 'aria-hidden': true }, sign), ' ', words)));

/** @param {Pick<Shard, 'start' | 'end'>} range */
export const keys = ({ start, end }) => (start || end
  ? [start && ['from ', keyBound(start), end && ' to '], end && ['below ', keyBound(end)]] : 'all keys');

const pin = () =>
  h('span', { title: 'The balancer does not merge it with the shard before it' }, badge('', 'start pinned'));

/** @param {number} n */
export const perSecond = (n) => `${n < 10 ? decimal(n) : count(n)}\xa0/s`;

/** A number above its bar. @param {string} text @param {number} share @param {number} color */
const measure = (text, share, color) => [amount(text), bar([share, color])];

/** @param {View} view @param {Actions} actions */
export function mapCard(view, actions) {
  const { status: { shards, nodes, jobs, kept }, load } = actions;
  const largest = Math.max(1, ...shards.map((shard) => shard.sizeBytes));
  const busiest = Math.max(1, ...shards.map((shard) => load.of(shard)));
  const bySize = view.text('by') === 'size';
  const weight = (/** @type {Shard} */ shard) =>
    (bySize ? shard.sizeBytes : view.text('by') === 'load' ? load.of(shard) : 0);
  const pages = Array.from({ length: Math.ceil(shards.length / PAGE_SHARDS) }, (_, i) => i * PAGE_SHARDS);
  const first = pages.find((n) => String(n) === view.text('skip')) ?? 0;
  const rows = shards.toSorted((a, b) => weight(b) - weight(a)).slice(first, first + PAGE_SHARDS);
  /** @param {Shard} shard */
  function tools(shard) {
    const job = jobOf(shard, jobs);
    return job ? badge('', `job ${job.number}`)
      : h('div', 'row end', actions.split(shard), actions.merge(shard), actions.move(shard));
  }
  /** @param {ShardNode} node @returns {[Child, (shard: Shard) => Child, string]} */
  const column = ({ id, answers }) =>
    [h('span', answers ? null : 'silent', id), (shard) => tile(shard, id), 'place'];
  return card('Shards by node', view.tabs('by', [['keys', 'By key'], ['size', 'Largest'], ['load', 'Busiest']]),
    h('div', nodes.length > LEVEL_NAMES_MAX ? 'map upright' : 'map', table('Shards by node', [
      ['Shard', (shard) => [h('b', null, shard.id), shard.pinned && [' ', pin()], h('small', 'brief', keys(shard))],
        'name'],
      ...nodes.map(column),
      ['Data', ({ dataBytes }) => (typeof dataBytes === 'number' ? size(dataBytes) : '–'), 'num wide'],
      ['Files', (shard) => measure(size(shard.sizeBytes), shard.sizeBytes / largest, 2), bySize ? 'num' : 'num wide'],
      ['Requests', (shard) => measure(perSecond(load.of(shard)), load.of(shard) / busiest, 1),
        bySize ? 'num wide' : 'num'],
      ['', tools, 'num'],
    ], rows, (shard) => String(shard.id))),
    h('div', 'head', legend(), pages.length > 1 && view.tabs('skip', pages.map((n) =>
      [String(n), `${n + 1}–${Math.min(shards.length, n + PAGE_SHARDS)}`]))),
    kept.length > 0 && h('details', null, h('summary', null, `Prefixes that are never split: ${count(kept.length)}`),
      h('p', 'row', kept.map((prefix) => keyBound(prefix, 'prefix')))));
}

/** @param {Replica} replica */
const absence = (replica) => (replica.state === 'silent' ? ' (away)' : isLost(replica) ? ' (lost)' : '');

/** @param {RetiredShard[]} retired */
export const retiredCard = (retired) => card('Retired shards', null,
  h('p', 'muted', 'These shards were merged, and have no keys. They count as replicas until the cluster deletes them.'),
  h('div', 'map', table('Retired shards', [
    ['Shard', (shard) => [h('b', null, shard.id), ` was merged into shard ${shard.mergedInto}`,
      shard.note && h('p', 'muted', `It stays: ${shard.note}.`)], 'name'],
    ['Nodes', (shard) => shard.replicas.map((each) => each.node + absence(each)).join(', '), 'wide'],
    ['Files', (shard) => size(shard.sizeBytes), 'num'],
  ], retired.slice(0, PAGE_SHARDS), (shard) => String(shard.id))),
  retired.length > PAGE_SHARDS && h('small', null, `${count(retired.length - PAGE_SHARDS)} more are not listed.`));

/** @param {ShardNode} node */
function state({ answers, draining, replicas, votes }) {
  return [!answers && badge('bad', 'silent'), ' ',
    draining && (replicas > 0 || votes ? badge('warn', 'draining') : badge('good', 'drained'))];
}

/** @param {Actions} actions */
export function nodesCard(actions) {
  const { status: { shards, nodes }, load } = actions;
  const led = (/** @type {ShardNode} */ node) => shards.filter((shard) => shard.leader === node.id);
  return card('Nodes', null, h('div', 'map', table('Nodes', [
    ['Node', (node) => [h('b', null, node.id), ' ', h('small', null, node.zone), ' ', state(node)], 'name'],
    ['Replicas', (node) => count(node.replicas) + (node.answers ? ` of ${node.replicaLimit}` : ''), 'num'],
    ['Leads', (node) => count(led(node).length), 'num wide'],
    ['Requests it leads', (node) => perSecond(led(node).reduce((n, shard) => n + load.of(shard), 0)), 'num wide'],
    ['Disk', (node) => (node.answers
      ? measure(`${size(node.roomBytes)} free`, 1 - node.roomBytes / Math.max(1, node.diskBytes), 2) : '–'), 'num'],
    ['', (node) => actions.drain(node), 'num'],
  ], nodes, (node) => node.id)));
}
