// The status of one repository: how far it reaches, its errors, and its last drill.
import { h } from '../../lib/dom.js';
import { dateTime, duration, relative } from '../../lib/format.js';
import { known, tone } from '../../lib/nodes.js';
import { reach } from '../../lib/repositories.js';
import { badge, facts, note } from '../../lib/ui.js';
/** @import { Finding, Repository } from '../../lib/answers.js' */

/** @type {Record<string, string>} */
const TASKS = { backup: 'Making a backup', archive: 'Archiving the log', prune: 'Pruning' };

/** @param {string | null | undefined} time @param {string} otherwise */
const ago = (time, otherwise) => (time ? h('span', { title: dateTime(time) }, relative(time)) : otherwise);

/** @param {Repository['failures'][0]} failure */
function failureNote({ task, time, message, ended }) {
  const what = TASKS[task] ?? task;
  return ended
    ? h('p', 'muted', `Last error: ${what} failed from ${dateTime(time)} until ${dateTime(ended)}: `, message)
    : note('bad', `${what} has failed since ${dateTime(time)}: `, message);
}

/** @param {NonNullable<Repository['drill']>} drill */
const drillResult = ({ time, durationMillis, error }) =>
  [error === null ? `passed in ${duration(durationMillis)}, ` : 'failed ', ago(time, '')];

/** The server tolerates a short failure, such as during an election. @param {Repository} r @param {Finding} [worst] */
function state(r, worst) {
  if (!worst) return r.failures.every(({ ended }) => ended) ? badge('good', 'working') : badge('', 'retrying');
  return badge(tone(worst), worst.severity === 'error' ? 'failing' : 'needs attention');
}

/** @param {Repository} repository @param {Finding[]} problems its own, the worst first @param {Child} actions */
export function repositoryCard(repository, problems, actions) {
  const { name, drill } = repository;
  return h('section', { class: 'card repository', key: name, 'aria-label': `Repository ${name}` },
    h('div', 'head', h('div', 'row', h('h2', 'mono', name), state(repository, problems[0])), actions),
    facts([
      ['Restores up to', ago(reach(repository), 'nothing')],
      ['Newest backup', ago(repository.backup, 'none')],
      ['Log archived', ago(repository.archive, 'no archive')],
      ['Last verified', ago(repository.verified, 'never')],
      ['Last drill', drill ? drillResult(drill) : 'never'],
      ['Host', known(repository.repository?.host, String)],
    ]),
    typeof drill?.error === 'string' && note('bad', 'The last drill failed: ', drill.error),
    repository.failures.toSorted((a, b) => +!b.ended - +!a.ended).map(failureNote));
}
