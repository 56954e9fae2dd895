// The splits, merges and moves that run, and the last ones that have ended.
import { h } from '../../lib/dom.js';
import { keyBound } from '../../lib/events.js';
import { dateTime, duration, relative, size } from '../../lib/format.js';
import { bar } from '../../lib/nodes.js';
import { isRunning } from '../../lib/shards.js';
import { badge, card, table } from '../../lib/ui.js';
/** @import { Job } from '../../lib/answers.js' */

const ENDED_JOBS = 5;

/** @type {Record<string, string>} */
const STEPS = {
  copy: 'Copying the smaller shard', flush: 'Flushing the replicas', link: 'Starting the new shard',
  members: 'Choosing the replicas', trim: 'Cleaning up', fetch: 'Copying the data', swap: 'Changing the members',
};

/** @param {Job} job @returns {Child} */
export function purpose({ kind, shard, child, partner, at, from, to }) {
  if (kind === 'enable') return 'Enable shards';
  if (kind === 'merge') return `Merge shards ${shard} and ${partner} into shard ${child}`;
  if (kind === 'split' && !child) return ['Pin the boundary', at && [' at ', keyBound(at)]];
  if (kind === 'split') return [`Split shard ${shard}`, at && [' at ', keyBound(at)]];
  if (kind === 'refill') return `Replace the lost replica of shard ${shard} on ${to}`;
  if (!from) return `Add a replica of shard ${shard} on ${to}`;
  return to ? `Move shard ${shard} from ${from} to ${to}` : `Remove the replica of shard ${shard} from ${from}`;
}

/** @param {Job} job */
function progress(job) {
  if (!isRunning(job)) return badge(job.step === 'done' ? 'good' : 'warn', job.step);
  const copies = (job.step === 'fetch' || job.step === 'copy') && job.totalBytes > 0;
  const step = job.step === 'write' ? `Writing the ${job.kind === 'merge' ? 'merge' : 'split'}` : STEPS[job.step];
  return [step ?? job.step, copies && [bar([Math.min(1, job.doneBytes / job.totalBytes), 0]),
    h('small', null, `${size(job.doneBytes)} of ${size(job.totalBytes)}`)]];
}

/** @param {Job} job */
const time = ({ started, ended }) => h('span', { title: `Begun at ${dateTime(started)}` },
  ended ? relative(ended) : `for ${duration(Math.max(1, Math.round((Date.now() - Date.parse(started)) / 1e3)) * 1e3)}`);

/** @param {View} view @param {import('./actions.js').Actions} actions */
export function jobsCard(view, actions) {
  const jobs = actions.status.jobs.toReversed();
  const ended = jobs.filter((job) => !isRunning(job));
  const rows = [...jobs.filter(isRunning), ...view.text('jobs') === 'all' ? ended : ended.slice(0, ENDED_JOBS)];
  return card('Jobs', ended.length > ENDED_JOBS && view.tabs('jobs', [['', 'Newest'], ['all', 'All']]),
    table('Jobs', [
      ['Job', (job) => job.number],
      ['Purpose', (job) => [purpose(job), job.rule && h('small', null, ` · balancer: ${job.rule}`),
        job.reason && h('p', 'muted', `Because ${job.reason}.`), job.note && h('p', 'muted', job.note)]],
      ['Progress', progress, 'share'],
      ['Time', time, 'num wide'],
      ['', (job) => isRunning(job) && actions.cancel(job), 'num'],
    ], rows, (job) => String(job.number)));
}

/** Remembers since when this page has seen each running job without progress. */
export class Stalls {
  /** @type {Map<string, number>} */
  #since = new Map();

  /** @param {Job} job */
  static #position = ({ number, step, doneBytes }) => `${number} ${step} ${doneBytes}`;

  /** @param {Job[]} jobs */
  observe(jobs) {
    this.#since = new Map(jobs.filter(isRunning).map(Stalls.#position)
      .map((position) => [position, this.#since.get(position) ?? Date.now()]));
  }

  /** In milliseconds. @param {Job} job */
  of(job) {
    return Date.now() - (this.#since.get(Stalls.#position(job)) ?? Date.now());
  }
}
