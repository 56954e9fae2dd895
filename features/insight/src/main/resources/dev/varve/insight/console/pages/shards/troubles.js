// What is wrong with the shards, each with its remedy and the buttons for it.
import { h } from '../../lib/dom.js';
import { duration, percent } from '../../lib/format.js';
import { withCommands } from '../../lib/nodes.js';
import {
  isCancellable, isRunning, isStopped, jobOf, leaderless, members, shardsHave, spareReplicas,
} from '../../lib/shards.js';
import { href } from '../../lib/view.js';
import { targets } from './actions.js';
import { purpose } from './jobs.js';
import { keys } from './map.js';
/** @import { Finding, Job, Shard, ShardNode, Shards } from '../../lib/answers.js' */
/** @import { Actions } from './actions.js' */
/** @import { Stalls } from './jobs.js' */

/** @typedef {{key: string, tone: 'bad' | 'warn' | '', message: Child, remedy?: Child, buttons?: Child}} Trouble */

/** The rule of the finding `shard-load` in ShardChecks.java: a share of all requests, and requests a second. */
const [BUSY_SHARE, BUSY_RATE, BUSY_WARNING_RATE] = [0.8, 100, 2000];

/** The figures of the load show a split completely after this time. */
const LOAD_LAG_MS = 17_000;

const STALLED_MS = 20_000;
const OLD_JOB_MS = 3_600_000;

/** A silent node gets a button for so many of its shards. */
const BUTTONS_MAX = 4;

/** @param {Shard} shard @param {Shards} status */
const hasJob = (shard, { jobs }) => !!jobOf(shard, jobs);

/** The balancer leaves this part of a disk free. */
const FREE_SHARE = 0.2;

/** Whether `outages` needs the findings. @param {Shards} status */
export const hasOutage = ({ shards, retired = [], gaps = [] }) =>
  gaps.length > 0 || [...shards, ...retired].some(isStopped);

/** @param {Finding[]} found @returns {Child} */
function remedies(found) {
  if (found.length === 0) return withCommands("If this lasts, 'varve doctor' names the remedy.");
  return found.map(({ message, remedy }, i) =>
    [i > 0 && h('br', null), found.length > 1 && `${message} `, withCommands(remedy)]);
}

/**
 * A wrong remedy for these troubles can lose keys. So the page has none of its own, and shows those of doctor.
 * @param {Shards} status @param {Finding[]} findings @returns {Trouble[]}
 */
function outages({ shards, gaps = [] }, findings) {
  const found = (/** @type {string} */ id) => findings.filter((each) => each.id === id && each.severity !== 'note');
  const ofGaps = found('shard-gap').length === gaps.length ? found('shard-gap') : [];
  /** @type {Trouble[]} */
  const all = gaps.map((gap, i) => ({ key: `gap ${i}`, tone: 'bad', remedy: remedies(ofGaps.slice(i, i + 1)),
    message: `A range has no shard, so its keys are unavailable: ${h('span', null, keys(gap)).textContent}.` }));
  if (leaderless(shards)) {
    all.push({ key: 'leader', tone: 'bad', message: leaderless(shards), remedy: remedies(found('shard-no-leader')) });
  }
  for (const { message, remedy } of found('shard-retired')) {
    all.push({ key: message, tone: 'warn', message, remedy: withCommands(remedy) });
  }
  return all;
}

/** @param {ShardNode[]} nodes */
const silentShare = (nodes) => nodes.filter((node) => !node.answers).length / nodes.length;

/** The balancer runs on the leader of the root. @param {Shards} status */
const isRootDown = ({ nodes }) => silentShare(nodes.filter((node) => node.votes)) >= 1 / 2;

/** Whether the balancer finds a node for a further replica. @param {Shard} shard @param {Shards} status */
const hasTarget = (shard, status) =>
  targets(shard, '', status).some((node) => node.roomBytes - shard.sizeBytes >= FREE_SHARE * node.diskBytes);

/**
 * Says when the balancer replaces the replicas of a silent node, by the rule of ShardChecks.java.
 * @param {ShardNode} node @param {Shard[]} shards those that have a leader @param {Shards} status
 */
function outlook(node, shards, status) {
  const { balancer, nodes } = status;
  if (!balancer || balancer.paused) return 'The balancer is paused, so it does not replace them.';
  if (isRootDown(status)) return 'The balancer stands still, because too few voters of the root answer.';
  if (!node.draining && silentShare(nodes.filter((each) => each.answers || each.replicas > 0 || each.votes)) > 1 / 3) {
    return 'The balancer replaces nothing while more than a third of the nodes are silent.';
  }
  if (balancer.obstacles.some((obstacle) => obstacle.node === node.id)) return 'The balancer cannot do that now.';
  if (!shards.every((shard) => hasTarget(shard, status))) return 'The balancer may find no node with enough room.';
  const leftSeconds = node.draining ? 0 : balancer.replaceAfterSeconds - node.silentSeconds;
  return leftSeconds > 0 ? `The balancer does that in ${duration(leftSeconds * 1000)}.`
    : 'The balancer does that as soon as it can.';
}

/** @param {ShardNode} node @param {Actions} actions @returns {Trouble[]} */
function silent(node, actions) {
  const { status } = actions;
  const hit = status.shards.filter((shard) => members(shard, status.jobs).some((each) => each.node === node.id));
  if (node.answers || hit.length === 0) return [];
  const led = hit.filter((shard) => shard.leader);
  const placeable = led.filter((shard) => targets(shard, node.id, status).length > 0);
  const movable = placeable.filter((shard) => !hasJob(shard, status));
  const fragile = led.some((shard) => spareReplicas(shard, status.jobs) <= 0);
  return [{ key: `silent ${node.id}`, tone: 'warn',
    message: `${shardsHave(hit)} a replica on ${node.id}, which is away.`,
    remedy: [fragile && 'One more failure can stop a shard. ', placeable.length
      ? `Start ${node.id}, or move its replicas to other nodes. ${outlook(node, led, status)}`
      : `Start ${node.id}${led.length ? ', or add a node that can take its replicas' : ''}.`,
    led.length < hit.length && ' The replicas of a shard without a leader cannot be moved or replaced.'],
    buttons: [movable.slice(0, BUTTONS_MAX).map((shard) => actions.move(shard, node.id)),
      movable.length > 1 && !node.draining && actions.drain(node)] }];
}

/** The nodes of a split or merge start its new shard one by one. @param {Shard} shard @param {Shards} status */
const isNew = (shard, { jobs }) => shard.starting || jobs.some((job) => isRunning(job) && job.child === shard.id);

/** @param {Shard} shard @param {Shards} status */
const isRefilled = (shard, { jobs }) =>
  jobs.some((job) => isRunning(job) && job.kind === 'refill' && job.shard === shard.id);

/** The replicas that a running node lacks, or cannot run. @param {Shard} shard @param {Actions} actions */
const broken = (shard, actions) => members(shard, actions.status.jobs)
  .filter(({ state }) => state === 'failed' || (state === 'missing' && !isNew(shard, actions.status))
    || (state === 'fetching' && isRefilled(shard, actions.status)))
  .map(({ node, state, trouble }) => /** @type {Trouble} */ ({ key: `broken ${shard.id} ${node}`, tone: 'warn',
    message: `Shard ${shard.id} has lost its replica on ${node}${trouble ? `: ${trouble}` : ''}.`,
    remedy: state === 'failed' ? `Remove the cause and restart ${node}${shard.leader ? ', or move the replica' : ''}.`
      : shard.leader && !isRootDown(actions.status)
        ? `${node} fetches it again by itself. If it cannot, move the replica.`
        : `${node} can fetch it only when the shard and the root have leaders.`,
    buttons: shard.leader && actions.move(shard, node) }));

/** A restore or a recovery leaves one replica of a shard. @param {Actions} actions @returns {Trouble[]} */
function scarce(actions) {
  const { shards, replicas, jobs, balancer } = actions.status;
  const hit = shards.filter((shard) => !shard.starting && members(shard, jobs).length < replicas);
  const paused = !!balancer?.paused;
  const stopped = isRootDown(actions.status) || hit.some((shard) => !shard.leader);
  return hit.length ? [{ key: 'scarce', tone: 'warn', message: `${shardsHave(hit)} fewer than ${replicas} replicas.`,
    remedy: stopped ? 'A shard can get replicas only when it and the root have leaders.'
      : !hit.every((shard) => hasJob(shard, actions.status) || hasTarget(shard, actions.status))
        ? 'Add nodes. The balancer then gives them replicas.'
        : paused ? 'Resume the balancer, which adds the others.' : 'The balancer adds the others.',
    buttons: paused && actions.balancer() }] : [];
}

/** @param {Job} job @param {Stalls} stalls @param {Actions} actions @returns {Trouble[]} */
function stuck(job, stalls, actions) {
  const age = Date.now() - Date.parse(job.started);
  const unheard = actions.status.nodes.some((node) => node.id === job.to && !node.answers);
  const cause = unheard ? `cannot go on, because ${job.to} does not answer`
    : stalls.of(job) >= STALLED_MS ? `has made no progress for at least ${duration(stalls.of(job))}`
      : age >= OLD_JOB_MS && `has run for ${duration(age)}`;
  const refilled = job.kind === 'refill' && actions.status.shards.find((shard) => shard.id === job.shard);
  const first = unheard ? `Start ${job.to}`
    : job.note ? 'Remove that cause' : 'Check the network, and the disks of its nodes';
  const remedy = job.kind === 'move' ? `${first}, or cancel the move and choose another node.`
    : refilled ? `${first}, or move the replica to another node.`
      : isCancellable(job) ? `${first}, or cancel the ${job.kind}.` : `${first}. This job cannot be cancelled.`;
  return cause ? [{ key: `job ${job.number}`, tone: 'warn', message: `Job ${job.number} ${cause}.`,
    remedy: ['The job is “', purpose(job), '”. ', job.note && !unheard && `Last report: ${job.note}. `, remedy],
    buttons: refilled && job.to ? actions.move(refilled, job.to) : actions.cancel(job) }] : [];
}

/** @param {Shard} shard @param {Actions} actions @returns {Pick<Trouble, 'remedy' | 'buttons'>} */
function relief(shard, actions) {
  const { load, status } = actions;
  const key = load.busiestKey;
  if (status.jobs.some(({ kind, shard: id, ended }) => kind === 'split' && id === shard.id
    && (!ended || Math.abs(Date.now() - Date.parse(ended)) < LOAD_LAG_MS))) {
    return { remedy: 'This figure is from before its split. Wait some seconds for the new one.' };
  }
  // The other shards together have less than half of this rate, so such a key lies in this shard.
  if (key && key.rate > load.of(shard) / 2) {
    return { remedy: [key.name ? ['The key ', h('span', 'mono', key.name)] : 'One key', ' gets most of them, and no ',
      'split divides a key. ', h('a', { href: href('load') }, 'Find the senders'), '.'] };
  }
  if (!load.isDivisible(shard)) {
    return { remedy: ['Most of them go to one key or kept prefix, so no split divides them. ',
      h('a', { href: href('load') }, 'Find the senders'), '.'] };
  }
  return { remedy: 'Split it where its requests halve. Then move one of the two shards away from its leader.',
    buttons: !hasJob(shard, status) && actions.split(shard, true) };
}

/**
 * A single shard on all nodes is left out: it has the load of a cluster without shards.
 * @param {Shard} shard @param {Actions} actions @returns {Trouble[]}
 */
function busy(shard, actions) {
  const { load, status: { shards, nodes, replicas } } = actions;
  const rate = load.of(shard);
  if (rate < Math.max(BUSY_RATE, BUSY_SHARE * load.total) || (shards.length === 1 && nodes.length <= replicas)) {
    return [];
  }
  return [{ key: `busy ${shard.id}`, tone: rate >= BUSY_WARNING_RATE && load.isDivisible(shard) ? 'warn' : '',
    message: `Shard ${shard.id} gets ${percent(Math.min(1, rate / load.total))} of all requests.`,
    ...relief(shard, actions) }];
}

/** A shard without a majority is reported as one without a leader. @param {Actions} actions @returns {Trouble[]} */
const obstacles = (actions) => (actions.status.balancer?.obstacles ?? [])
  .filter(({ cause }) => cause !== 'no-majority')
  .map(({ text, rule, cause }) => {
    const [message, ...remedy] = text.split(/(?<=\.) /);
    return cause === 'paused' ? { key: text, tone: '', message, buttons: actions.balancer() }
      : { key: text, tone: ['merge', 'load', 'spread', 'leaders'].includes(rule) ? '' : 'warn', message,
        remedy: withCommands(remedy.join(' ')) };
  });

/**
 * The worst is first.
 * @param {Actions} actions @param {Stalls} stalls @param {Finding[]} findings @returns {Trouble[]}
 */
export function troubles(actions, stalls, findings = []) {
  const { status } = actions;
  return [
    ...outages(status, findings),
    ...status.nodes.flatMap((node) => silent(node, actions)),
    ...status.shards.flatMap((shard) => broken(shard, actions)),
    ...scarce(actions),
    ...status.jobs.filter(isRunning).flatMap((job) => stuck(job, stalls, actions)),
    ...status.shards.flatMap((shard) => busy(shard, actions)),
    ...obstacles(actions),
  ].sort((a, b) => +!a.tone - +!b.tone);
}
