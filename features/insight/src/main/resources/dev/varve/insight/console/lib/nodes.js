// What several pages say about nodes.
import { h } from './dom.js';
import { count, duration } from './format.js';
import { badge, note } from './ui.js';
/** @import { Cluster, Finding, Member, Reports } from './answers.js' */

/** @template T @param {T | null | undefined} value @param {(value: T) => string} format */
export const known = (value, format) => (value === null || value === undefined ? '–' : format(value));

/** @param {number} n */
export const micros = (n) => duration(n / 1000);

/** A bar of shares, each with the number of its colour. @param {...number[]} parts */
export const bar = (...parts) => h('div', 'bar', parts.map(([share, color]) =>
  share > 0 && h('span', { style: { width: `${share * 100}%`, '--color': `var(--c${color})` } })));

/** Whether a node was added, but does not answer and has not joined. @param {Cluster} cluster @param {string} id */
export const isAwaited = ({ awaited = [], members }, id) =>
  awaited.some((node) => node.id === id) && !members.some((member) => member.id === id && member.reachable);

/** The members, and then the awaited nodes. @param {Cluster} cluster @returns {Member[]} */
export const allNodes = (cluster) => [
  ...cluster.members.filter(({ id }) => !isAwaited(cluster, id)),
  ...(cluster.awaited ?? []).filter(({ id }) => isAwaited(cluster, id)).map(({ id }) => ({
    id, http: null, role: 'unknown', voter: false, learner: false, reachable: false, lag: 0, trouble: null,
    version: null,
  }))];

/** @param {Cluster} cluster @param {Member} member */
export function role(cluster, member) {
  if (isAwaited(cluster, member.id)) return badge('warn', 'awaited');
  if (!member.reachable) return badge('bad', 'unreachable');
  if (!cluster.cluster) return badge('good', 'single server');
  if (member.id === cluster.leader) return badge('good', cluster.sharded ? 'root leader' : 'leader');
  if (!member.voter) return badge('', member.learner ? 'learner' : 'joining');
  return badge(member.role === 'follower' ? '' : 'warn', member.role);
}

/**
 * A node's own figure, if it answers: other nodes know only an earlier position, and overstate the lag under load.
 * Otherwise the distance from its last known position.
 * @param {import('./history.js').History} history @param {Member} m
 */
export function lag(history, m) {
  if (!m.reachable) return m.role === 'unknown' ? '–' : count(m.lag);
  return history.times[0] ? count(history.last(m.id).lag ?? m.lag) : '–';
}

/** @param {Reports<unknown>['missing']} missing */
export const absent = (missing) => missing.length > 0 && note('warn', 'No data from ', missing.map(({ node, reason }) =>
  `${node} (${{ silent: 'no answer', older: 'older version' }[reason] ?? reason})`).join(', '), '.');

/** @param {Finding} finding */
export const tone = ({ severity }) => (severity === 'error' ? 'bad' : severity === 'note' ? '' : 'warn');

/** @param {Finding} finding */
export const aboutBackups = ({ id }) => /backup|archive|drill/.test(id);

/** Shows the quoted commands of a remedy as code. @param {string} remedy */
export const withCommands = (remedy) =>
  remedy.split(/\B'([^']+)'\B/).map((part, i) => (i % 2 ? h('code', null, part) : part));

/** @param {Finding[]} list */
export const findings = (list) => list.map((f) => h('div', { class: 'finding', key: `${f.id} ${f.node}` },
  badge(tone(f), f.severity), h('div', null, h('p', null, f.message), h('p', 'muted', withCommands(f.remedy)))));
