// What is wrong with the shards, each with its remedy and the buttons for it.
import { h } from '../../lib/dom.js';
import { duration, listed, percent } from '../../lib/format.js';
import { isLost, leaderless, members, shardsHave, spareReplicas } from '../../lib/shards.js';
import { href } from '../../lib/view.js';
import { targets } from './actions.js';
import { isRunning, purpose } from './jobs.js';
/** @import { Job, Shard, ShardNode, Shards } from '../../lib/answers.js' */
/** @import { Actions } from './actions.js' */
/** @import { Stalls } from './jobs.js' */

/** @typedef {{key: string, tone: 'bad' | 'warn', message: Child, remedy?: Child, buttons?: Child}} Trouble */

/** A shard is busy with so many requests a second, if they are this share of all. */
const [BUSY_RATE, BUSY_SHARE] = [100, 0.7];

const STALLED_MS = 20_000;
const OLD_JOB_MS = 3_600_000;

/** A silent node gets a button for so many of its shards. */
const BUTTONS_MAX = 4;

/** @param {Shard} shard @param {Shards} status */
const hasJob = (shard, { jobs }) => jobs.some((job) => isRunning(job) && job.shard === shard.id);

/** @param {Shards} status @returns {Trouble[]} */
function withoutLeader({ shards }) {
  const lost = shards.flatMap((shard) => (shard.leader ? [] : shard.replicas.filter(isLost)));
  const nodes = [...new Set(lost.map(({ node }) => node))].sort();
  return leaderless(shards) ? [{ key: 'leader', tone: 'bad', message: leaderless(shards),
    remedy: nodes.length ? `A leader needs most replicas of its shard. Bring back ${listed(nodes)}.`
      : 'An election takes some seconds. If this lasts, check the network between the nodes.' }] : [];
}

/** Says when the balancer replaces the replicas of a silent node. @param {ShardNode} node @param {Shards} status */
function outlook(node, { balancer }) {
  if (!balancer || balancer.paused) return 'The balancer is paused, so it does not replace them.';
  const leftSeconds = node.draining ? 0 : balancer.replaceAfterSeconds - node.silentSeconds;
  return leftSeconds > 0 ? `The balancer does that in ${duration(leftSeconds * 1000)}.`
    : 'The balancer does that as soon as it can.';
}

/** @param {ShardNode} node @param {Actions} actions @returns {Trouble[]} */
function silent(node, actions) {
  const { status } = actions;
  const hit = status.shards.filter((shard) => shard.replicas.some((replica) => replica.node === node.id)
    && !status.jobs.some((job) => isRunning(job) && job.kind === 'move' && job.shard === shard.id
      && job.to === node.id)); // The target of a move has no replica yet.
  if (node.answers || hit.length === 0) return [];
  const placeable = hit.filter((shard) => targets(shard, node.id, status.nodes).length > 0);
  const movable = placeable.filter((shard) => shard.leader && !hasJob(shard, status));
  const fragile = hit.some((shard) => shard.leader && spareReplicas(shard) <= 0);
  return [{ key: `silent ${node.id}`, tone: 'warn',
    message: `${shardsHave(hit)} lost a replica, because ${node.id} does not answer.`,
    remedy: [fragile && 'One more failure can stop a shard. ', placeable.length
      ? `Start ${node.id}, or move its replicas to other nodes. ${outlook(node, status)}`
      : `Start ${node.id}, or add a node that can take its replicas.`],
    buttons: [movable.slice(0, BUTTONS_MAX).map((shard) => actions.move(shard, node.id)),
      movable.length > 1 && !node.draining && actions.drain(node)] }];
}

/** The nodes of a split start its new shard one by one. @param {Shard} shard @param {Shards} status */
const isNew = (shard, { jobs }) => jobs.some((job) => isRunning(job) && job.child === shard.id);

/** The replicas that a running node lacks, or cannot run. @param {Shard} shard @param {Actions} actions */
const broken = (shard, actions) => shard.replicas
  .filter(({ state }) => state === 'failed' || (state === 'missing' && !isNew(shard, actions.status)))
  .map(({ node, state, trouble }) => /** @type {Trouble} */ ({ key: `broken ${shard.id} ${node}`, tone: 'warn',
    message: `Shard ${shard.id} has lost its replica on ${node}${trouble ? `: ${trouble}` : ''}.`,
    remedy: state === 'missing' ? `${node} fetches it again by itself. If it cannot, move the replica.`
      : `Remove the cause and restart ${node}, or move the replica.`,
    buttons: shard.leader && actions.move(shard, node) }));

/** A restore or a recovery leaves one replica of a shard. @param {Actions} actions @returns {Trouble[]} */
function scarce(actions) {
  const { shards, replicas, nodes, balancer } = actions.status;
  const hit = shards.filter((shard) => members(shard).length < replicas);
  const paused = !!balancer?.paused;
  return hit.length ? [{ key: 'scarce', tone: 'warn', message: `${shardsHave(hit)} fewer than ${replicas} replicas.`,
    remedy: nodes.length < replicas ? 'Add nodes. The balancer then gives them replicas.'
      : paused ? 'Resume the balancer, which adds the others.' : 'The balancer adds the others.',
    buttons: paused && actions.balancer() }] : [];
}

/** @param {Job} job @param {Stalls} stalls @param {Actions} actions @returns {Trouble[]} */
function stuck(job, stalls, actions) {
  const age = Date.now() - Date.parse(job.started);
  const cause = actions.status.nodes.some((node) => node.id === job.to && !node.answers)
    ? `cannot go on, because ${job.to} does not answer`
    : stalls.of(job) >= STALLED_MS ? `has made no progress for at least ${duration(stalls.of(job))}`
      : age >= OLD_JOB_MS && `has run for ${duration(age)}`;
  const refilled = job.kind === 'refill' && actions.status.shards.find((shard) => shard.id === job.shard);
  const remedy = job.kind === 'move' ? 'Remove the cause, or cancel the move and choose another node.'
    : refilled ? 'Remove the cause, or move the replica to another node.' : 'It goes on when the cause has ended.';
  return cause ? [{ key: `job ${job.number}`, tone: 'warn', message: `Job ${job.number} ${cause}.`,
    remedy: [purpose(job), job.note && `: ${job.note}`, `. ${remedy}`],
    buttons: refilled && job.to ? actions.move(refilled, job.to) : actions.cancel(job) }] : [];
}

/** @param {Shard} shard @param {Actions} actions @returns {Trouble[]} */
function busy(shard, actions) {
  const { load, status } = actions;
  const rate = load.of(shard);
  if (status.shards.length < 2 || rate < Math.max(BUSY_RATE, BUSY_SHARE * load.total)) return [];
  const key = load.busiestKey;
  // The other shards together have less than half of this rate, so such a key lies in this shard.
  const advice = key && key.rate > rate / 2
    ? { remedy: [key.name ? ['The key ', h('span', 'mono', key.name)] : 'One key', ' gets most of them, and no split ',
      'divides a key. ', h('a', { href: href('load') }, 'Find the senders'), '.'] }
    : { remedy: [load.middle(shard) ? 'Split it where its requests halve. ' : 'Split it between its busy keys. ',
      'Then move one of the two shards away from its leader.'],
      buttons: !hasJob(shard, status) && actions.split(shard, true) };
  return [{ key: `busy ${shard.id}`, tone: 'warn', ...advice,
    message: `Shard ${shard.id} gets ${percent(rate / load.total)} of all requests.` }];
}

/** The worst is first. @param {Actions} actions @param {Stalls} stalls @returns {Trouble[]} */
export function troubles(actions, stalls) {
  const { status } = actions;
  return [
    ...withoutLeader(status),
    ...status.nodes.flatMap((node) => silent(node, actions)),
    ...status.shards.flatMap((shard) => broken(shard, actions)),
    ...scarce(actions),
    ...status.jobs.filter(isRunning).flatMap((job) => stuck(job, stalls, actions)),
    ...status.shards.flatMap((shard) => busy(shard, actions)),
    ...(status.balancer?.obstacles ?? []).map(({ text, cause }) => /** @type {Trouble} */ ({
      key: text, tone: 'warn', message: text, buttons: cause === 'paused' && actions.balancer(),
    })),
  ];
}
