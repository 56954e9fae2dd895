// The buttons of an administrator, and their dialogs.
import { json } from '../../lib/api.js';
import { member, raw } from '../../lib/bytes.js';
import { keyWords } from '../../lib/command.js';
import { h } from '../../lib/dom.js';
import { plural, size } from '../../lib/format.js';
import { may } from '../../lib/session.js';
import { isCancellable, isLost, jobOf } from '../../lib/shards.js';
import { dialog, field, note } from '../../lib/ui.js';
import { keyInput, typed, untyped } from '../keys/notation.js';
import { purpose } from './jobs.js';
/** @import { Job, Shard, ShardNode, Shards } from '../../lib/answers.js' */

/** @typedef {Parameters<typeof dialog>[0]} Dialog */

/** @type {Record<string, string>} */
const AFTER_CANCELLATION = {
  move: 'the shard keeps its present replicas, and the target deletes what it has copied.',
  split: 'the shard keeps all its keys.',
  merge: 'both shards keep their keys, and the copy is deleted.',
};

/** @param {string} path @param {Query} query @param {Action['varve']} varve @returns {Action} */
const change = (path, query, varve, method = 'POST') => ({ call: { method, path: `v1/shards/${path}`, query }, varve });

/** @param {string[][]} options value and label; the first is chosen */
const select = (options) => h('select', null, options.map(([value, label]) => h('option', { value }, label)));

/** @param {Shard} shard */
const dataBytes = (shard) => shard.dataBytes ?? shard.sizeBytes;

/** @param {ShardNode} node */
const describe = ({ id, zone, replicas, roomBytes }) =>
  `${id} (${zone ? `${zone}, ` : ''}${plural(replicas, 'replica')}, ${size(roomBytes)} free)`;

/**
 * The nodes that can take a replica. The best is first: it adds a zone, and has the fewest replicas.
 * A repair may take the places of retired replicas.
 * @param {Shard} shard @param {string} from @param {Shards} status
 */
export function targets(shard, from, { nodes, replicas, retired = [] }) {
  const has = (/** @type {ShardNode} */ node, of = shard) => of.replicas.some((replica) => replica.node === node.id);
  const repairs = shard.replicas.filter(({ state }) => state === 'leader' || state === 'follower').length < replicas;
  const taken = (/** @type {ShardNode} */ node) =>
    node.replicas - (repairs ? retired.filter((old) => has(node, old)).length : 0);
  const zones = nodes.filter((node) => node.zone && has(node) && node.id !== from).map((node) => node.zone);
  return nodes.filter((node) => node.answers && !node.draining && !has(node))
    .filter((node) => taken(node) < node.replicaLimit && node.roomBytes > shard.sizeBytes)
    .sort((a, b) => +zones.includes(a.zone) - +zones.includes(b.zone) || a.replicas - b.replicas);
}

/** The server would split whichever shard has the key. @param {Bytes} key @param {Shard} shard */
function requireInside(key, { id, start, end }) {
  const [from, to] = [start, end].map((bound) => bound && !bound.cut && member(bound, 'key'));
  if ((from && raw(key) < raw(from)) || (to && raw(key) >= raw(to))) {
    throw new Error(`This key is not in shard ${id}. Choose one of its range.`);
  }
}

export class Actions {
  /** @param {Shards} status @param {import('./load.js').ShardLoad} load @param {() => void} changed */
  constructor(status, load, changed) {
    this.status = status;
    this.load = load;
    this.changed = changed;
  }

  /**
   * @param {string} label @param {string} subject tells the buttons of one label apart
   * @param {() => Dialog} options @param {string} [done] the default names the job that has begun
   */
  #button(label, subject, options, done) {
    /** @param {Action} action */
    const run = async ({ call }) => {
      const job = await json(call);
      this.changed();
      return done ?? `Job ${job.number} has begun.`;
    };
    return may('admin') && h('button', {
      key: `${label} ${subject}`, class: 'small', 'aria-label': `${label}: ${subject}`,
      onclick: () => dialog({ submit: label, run, ...options() }),
    }, label);
  }

  /** @param {Shard} shard @param {boolean} [byLoad] proposes the key that halves the requests */
  split(shard, byLoad) {
    return this.#button('Split', `shard ${shard.id}`, () => {
      const middle = byLoad && this.load.middle(shard);
      const input = keyInput({ value: middle ? typed(middle) : '' });
      return { title: `Split shard ${shard.id}`,
        body: [h('p', null, 'The new shard stays on the same nodes. Requests go on. The boundary is pinned, so ',
          'the balancer does not merge the two shards again. You still can.'),
          field('First key of the new shard', input, [middle && 'This key halves the recent requests. ',
            'Without a key, the cluster halves the data. Write any byte as \\xNN.'])],
        action() {
          const key = untyped(input.value);
          if (!key.length) return change('split', { shard: shard.id }, ['shards', 'split', `--shard=${shard.id}`]);
          requireInside(key, shard);
          return change('split', { key }, ['shards', 'split', ...keyWords(key)]);
        } };
    });
  }

  /** Proposes the smaller of the neighbours that have no job. @param {Shard} shard */
  merge(shard) {
    const { shards, jobs } = this.status;
    const place = shards.indexOf(shard);
    const neighbours = [shards[place - 1], shards[place + 1]].filter((other) => other && !jobOf(other, jobs))
      .sort((a, b) => dataBytes(a) - dataBytes(b));
    return neighbours.length > 0 && this.#button('Merge', `shard ${shard.id}`, () => {
      const partner = select(neighbours.map((other) => [String(other.id),
        `Shard ${other.id} (${other === shards[place - 1] ? 'before' : 'after'} it, ${size(dataBytes(other))})`]));
      return { title: `Merge shard ${shard.id}`,
        body: [h('p', null, 'The larger shard copies the smaller one while requests go on. A new shard then takes the ',
          'keys of both, on the nodes of the larger one. A pin of their boundary is removed.'),
        field('With', partner)],
        action: () => change('merge', { shard: shard.id, with: partner.value },
          ['shards', 'merge', String(shard.id), partner.value]) };
    });
  }

  /**
   * @param {Shard} shard
   * @param {string} [node] the proposed source. The default has a lost replica, or else leads
   */
  move(shard, node) {
    const subject = `shard ${shard.id}`;
    const source = node ?? shard.replicas.find(isLost)?.node ?? shard.leader;
    return this.#button(node ? `Move ${subject}` : 'Move', node ? `from ${node}` : subject, () => {
      const sources = shard.replicas.filter(({ state }) => state !== 'leaving')
        .sort((a, b) => +(b.node === source) - +(a.node === source));
      const free = targets(shard, sources[0].node, this.status);
      const from = select([...sources.map((replica) => [replica.node, `${replica.node} (${replica.state})`]),
        ['', 'No node: add a replica']]);
      const to = select([...free.map((each) => [each.id, describe(each)]), ['', 'No node: remove the replica']]);
      return { title: `Move a replica of shard ${shard.id}`, submit: 'Move',
        body: [h('p', null, `The target copies about ${size(shard.sizeBytes)}. Requests go on, and the source need `,
          'not run.'), free.length === 0 && note('warn', 'No other node can take a replica. Add a node first.'),
        h('div', 'row', field('From', from), field('To', to))],
        action: () => change('move', { shard: shard.id, from: from.value || null, to: to.value || null }, [
          'shards', 'move', String(shard.id),
          ...from.value ? [`--from=${from.value}`] : [], ...to.value ? [`--to=${to.value}`] : []]) };
    });
  }

  /** @param {Job} job */
  cancel(job) {
    return isCancellable(job) && this.#button('Cancel', `job ${job.number}`, () => ({
      title: `Cancel job ${job.number}`, submit: `Cancel the ${job.kind}`, close: 'Close', danger: true,
      body: h('p', null, purpose(job), '. After a cancellation, ', AFTER_CANCELLATION[job.kind]),
      action: () => change('cancel', { job: job.number }, ['shards', 'cancel', String(job.number)]),
    }), `Job ${job.number} is being cancelled.`);
  }

  /** Begins the drain of a node, or stops it. @param {ShardNode} node */
  drain({ id, draining, replicas }) {
    if (draining) {
      return this.#button('Stop the drain', id, () => ({
        title: `Stop the drain of ${id}`, body: h('p', null, `The balancer may then give replicas to ${id} again.`),
        action: () => change('drained', { id }, ['cluster', 'drain', id, '--stop'], 'DELETE'),
      }), `${id} takes replicas again.`);
    }
    const { nodes, balancer } = this.status;
    const others = nodes.filter((node) => node.id !== id && node.answers && !node.draining).length;
    return this.#button('Drain', id, () => ({
      title: `Drain ${id}`,
      body: [h('p', null, `${id} has ${plural(replicas, 'replica')}. The balancer moves them to other nodes. You can `,
        'then remove the node on the page Cluster.'),
      others < this.status.replicas && note('warn', `Each shard needs ${this.status.replicas} nodes, but the others `,
        `that can take replicas are only ${others}. Add a node first.`),
      balancer?.paused && note('warn', 'The balancer is paused. The drain waits until you resume it.')],
      action: () => change('drained', { id }, ['cluster', 'drain', id], 'PUT'),
    }), `The drain of ${id} has begun.`);
  }

  /** Pauses the balancer, or resumes it. */
  balancer() {
    const paused = !this.status.balancer?.paused;
    const verb = paused ? 'Pause' : 'Resume';
    return this.#button(verb, 'the balancer', () => ({
      title: `${verb} the balancer`,
      body: h('p', null, paused
        ? 'It then splits and merges no shard, and replaces no replica of a silent node. Running jobs go on.'
        : 'It then splits large and busy shards, and merges small idle ones. It replaces the replicas of silent '
          + 'nodes, and spreads the others.'),
      action: () => change('balancer', { paused: String(paused) }, ['shards', verb.toLowerCase()]),
    }), paused ? 'The balancer is paused.' : 'The balancer runs.');
  }
}
