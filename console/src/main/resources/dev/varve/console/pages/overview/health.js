// The first sentence of the overview: the worst problem, and what it means for clients.
import { count, plural } from '../../lib/format.js';
import { tone } from '../../lib/nodes.js';
/** @import { Cluster, Finding, Member } from '../../lib/answers.js' */

const listed = new Intl.ListFormat('en-US');

/** @param {Member[]} silent */
const doNotAnswer = (silent) =>
  `${listed.format(silent.map((m) => m.id))} ${silent.length === 1 ? 'does' : 'do'} not answer.`;

/** How many more voters may fail. A node that has never answered may be a voter. @param {Member[]} members */
function spareVoters(members) {
  const voters = members.filter((m) => m.voter || m.role === 'unknown');
  const working = voters.filter((m) => m.reachable && m.role !== 'failed');
  return working.length - (Math.floor(voters.length / 2) + 1);
}

/** @param {number} spare */
function outlook(spare) {
  if (spare < 0) return 'Too few voters are left, so writes stop.';
  return `Writes go on; ${spare ? `${count(spare + 1)} more failures stop` : 'one more failure stops'} them.`;
}

/** Returns the tone and the text. @param {Cluster} status @param {Finding[]} found the worst first */
export function health({ cluster, leader, members }, found) {
  const silent = members.filter((m) => !m.reachable);
  const problems = found.filter((f) => tone(f) && !(f.id === 'silent-node' && silent.some((m) => m.id === f.node)));
  /** @param {number} n */
  const more = (n) => (n > 0 ? ` And ${plural(n, 'more problem')}.` : '');
  const [first] = problems;
  if (cluster && !leader) {
    const cause = silent.length ? `${doNotAnswer(silent)} ` : '';
    return ['bad', `${cause}The cluster has no leader, so it takes no writes.`];
  }
  if (silent.length && first?.severity !== 'error') {
    const spare = spareVoters(members);
    return [spare < 0 ? 'bad' : 'warn', `${doNotAnswer(silent)} ${outlook(spare)}${more(problems.length)}`];
  }
  if (first) return [tone(first), first.message + more(problems.length - 1 + silent.length)];
  return ['good', cluster ? `The cluster is healthy: ${plural(members.length, 'node')}, and ${leader} leads.`
    : 'The server is healthy.'];
}
