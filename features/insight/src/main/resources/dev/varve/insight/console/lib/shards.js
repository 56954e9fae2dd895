// What several pages say about shards.
import { count, listed } from './format.js';
/** @import { Job, Replica, Shard } from './answers.js' */

/** A sentence names at most so many shards. */
const NAMED_MAX = 5;

/** Whether its node is silent, lacks it, or cannot run it. @param {Replica} replica */
export const isLost = ({ state }) => ['missing', 'failed', 'silent'].includes(state);

/** @param {Replica} replica */
const works = ({ state }) => ['leader', 'follower', 'behind'].includes(state);

/** @param {Job} job */
export const isRunning = ({ step }) => step !== 'done' && step !== 'cancelled';

/** Returns whether a running job can be cancelled. @param {Job} job */
export const isCancellable = ({ kind, step }) =>
  kind === 'move' || ((kind === 'split' || kind === 'merge') && ['copy', 'flush', 'write'].includes(step));

/** Returns the running job that changes or creates a shard. @param {Shard} shard @param {Job[]} jobs */
export const jobOf = ({ id }, jobs) =>
  jobs.find((job) => isRunning(job) && [job.shard, job.child, job.partner].includes(id));

/**
 * The replicas that count in the majority. The target of a move counts only once it works.
 * @param {Shard} shard @param {Job[]} jobs
 */
export function members({ id, replicas }, jobs) {
  const target = jobs.find((job) => job.shard === id && job.kind === 'move' && isRunning(job))?.to;
  return replicas.filter((replica) =>
    (replica.node === target ? works(replica) : replica.state !== 'joining' && replica.state !== 'leaving'));
}

/** How many more replicas may fail before the shard loses its majority. @param {Shard} shard @param {Job[]} jobs */
export const spareReplicas = (shard, jobs) =>
  shard.replicas.filter(works).length - (Math.floor(members(shard, jobs).length / 2) + 1);

/** Such as "Shard 2 has" or "Shards 2 and 5 have". @param {Shard[]} shards */
export function shardsHave(shards) {
  if (shards.length === 1) return `Shard ${shards[0].id} has`;
  return shards.length > NAMED_MAX ? `${count(shards.length)} shards have`
    : `Shards ${listed(shards.map(({ id }) => id).sort((a, b) => a - b).map(String))} have`;
}

/** The first election of a new shard is a step of its job, and no outage. @param {Shard} shard */
export const isStopped = ({ leader, starting }) => !leader && !starting;

/** Says which shards have no leader; empty if all have one. @param {Shard[]} shards */
export function leaderless(shards) {
  const stopped = shards.filter(isStopped);
  return stopped.length === 0 ? ''
    : `${shardsHave(stopped)} no leader, so ${stopped.length === 1 ? 'its' : 'their'} keys are unavailable.`;
}

export const NO_ROOT_LEADER = 'The root has no leader, so changes of users, members and shards wait.';
