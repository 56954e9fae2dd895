// The first sentence of the overview: the worst problem, and what it means for clients.
import { count, listed, plural } from '../../lib/format.js';
import { isAwaited, tone } from '../../lib/nodes.js';
import { NO_ROOT_LEADER, leaderless, spareReplicas } from '../../lib/shards.js';
/** @import { Cluster, Finding, Job, Member, Shard } from '../../lib/answers.js' */

/** @param {Member[]} silent */
const doNotAnswer = (silent) =>
  `${listed(silent.map((m) => m.id))} ${silent.length === 1 ? 'does' : 'do'} not answer.`;

/** How many more voters may fail. A node that has never answered may be a voter. @param {Member[]} members */
function spareVoters(members) {
  const voters = members.filter((m) => m.voter || m.role === 'unknown');
  const working = voters.filter((m) => m.reachable && m.role !== 'failed');
  return working.length - (Math.floor(voters.length / 2) + 1);
}

/** @param {number} spare @param {boolean} sharded */
function outlook(spare, sharded) {
  if (spare < 0) return sharded ? 'A shard has too few replicas left.' : 'Too few voters are left, so writes stop.';
  const failures = spare ? `${count(spare + 1)} more failures` : 'one more failure';
  return `Writes go on; ${failures} ${sharded ? 'can stop a shard' : spare ? 'stop them' : 'stops them'}.`;
}

/** Says what has no leader; empty if nothing lacks one. @param {Cluster} status @param {Shard[]} shards */
function outage({ cluster, leader, sharded }, shards) {
  if (!cluster || leader) return leaderless(shards);
  if (!sharded) return 'The cluster has no leader, so it takes no writes.';
  return `${leaderless(shards)} ${NO_ROOT_LEADER}`.trim();
}

/**
 * Returns the tone and the text.
 * @param {Cluster} status @param {Finding[]} found the worst first @param {Shard[]} shards @param {Job[]} jobs
 */
export function health(status, found, shards = [], jobs = []) {
  const { cluster, leader } = status;
  const members = status.members.filter(({ id }) => !isAwaited(status, id));
  const sharded = shards.length > 0;
  const silent = members.filter((m) => !m.reachable);
  const problems = found.filter((f) => tone(f) && !(f.id === 'silent-node' && silent.some((m) => m.id === f.node)));
  /** @param {number} n */
  const more = (n) => (n > 0 ? ` And ${plural(n, 'more problem')}.` : '');
  const [first] = problems;
  if (outage(status, shards)) return ['bad', (silent.length ? `${doNotAnswer(silent)} ` : '') + outage(status, shards)];
  if (silent.length && first?.severity !== 'error') {
    const spares = shards.filter(({ starting }) => !starting).map((shard) => spareReplicas(shard, jobs));
    const spare = spares.length > 0 ? Math.min(...spares) : spareVoters(members);
    return [spare < 0 ? 'bad' : 'warn', `${doNotAnswer(silent)} ${outlook(spare, sharded)}${more(problems.length)}`];
  }
  if (first) return [tone(first), first.message + more(problems.length - 1 + silent.length)];
  if (!cluster) return ['good', 'The server is healthy.'];
  const rest = sharded ? ` and ${plural(shards.length, 'shard')}` : `, and ${leader} leads`;
  return ['good', `The cluster is healthy: ${plural(members.length, 'node')}${rest}.`];
}
