// The time line of what a repository can restore, and the command that restores a chosen moment.
import { h, render } from '../../lib/dom.js';
import { dateTime } from '../../lib/format.js';
import { locationOf, repositoryCommand, whereToRun } from '../../lib/repositories.js';
import { card, field, note, table } from '../../lib/ui.js';
/** @import { Repository } from '../../lib/answers.js' */

/** @param {View} view @param {number} time */
const choose = (view, time) => time && view.go({ at: new Date(time).toISOString() }, true);

/** @param {View} view @param {Repository} repository @param {string} at the chosen moment */
function picture(view, { periods, backups }, at) {
  const start = Date.parse(periods[0].from);
  const length = Math.max(Date.now(), Date.parse(periods[periods.length - 1].to), start + 1) - start;
  /** @param {string} time */
  const place = (time) => `${Math.max(0, Math.min(1, (Date.parse(time) - start) / length)) * 100}%`;
  /** @param {MouseEvent & {currentTarget: HTMLElement}} event */
  const onclick = ({ clientX, currentTarget }) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    choose(view, Math.round((start + (clientX - left) / width * length) / 1000) * 1000);
  };
  return h('div', null, h('div', { class: 'timeline', 'aria-hidden': true, onclick },
    periods.map((p) => h('div', { style: { left: place(p.from), right: `calc(100% - ${place(p.to)})` } })),
    backups.map((b) => h('span', { class: b.spoiled && 'spoiled', style: { left: place(b.time) } })),
    h('b', { style: { left: place(at) } })),
  h('small', 'head', h('span', null, dateTime(start)), h('span', 'wide', 'Bars can be restored. Dots are backups.',
    backups.some((b) => b.spoiled) && ' Red ones are damaged.'), h('span', null, 'now')));
}

/** @param {View} view @param {Repository} repository has at least one period */
function restorable(view, repository) {
  const { periods } = repository;
  const at = Date.parse(view.text('at')) ? view.text('at') : periods[periods.length - 1].to;
  const period = periods.findLast((p) => Date.parse(p.from) <= Date.parse(at));
  const covered = period && Date.parse(at) <= Date.parse(period.to);
  const to = covered ? new Date(at).toISOString() : period?.to;
  const input = h('input', {
    type: 'datetime-local', step: 1, value: dateTime(at).replace(' ', 'T'),
    onchange: (/** @type {{target: HTMLInputElement}} */ { target }) => choose(view, Date.parse(target.value)),
  });
  return [picture(view, repository, at), h('div', 'grid',
    h('div', 'stack', field('Moment to restore', input),
      !covered && note('warn', 'This moment cannot be restored.',
        to && ` The command restores the last one before it: ${dateTime(to)}.`),
      to && [repositoryCommand('restore', locationOf(repository), '--data', 'restored', '--to', to),
        h('small', null, whereToRun(repository), 'It creates a store in the new directory ',
          h('code', null, 'restored'), ', and changes nothing on this server.')]),
    table('Periods that can be restored', [['From', (p) => dateTime(p.from), 'time'],
      ['To', (p) => dateTime(p.to), 'time']], periods.toReversed(), (p) => p.from))];
}

/**
 * Shows the repository that the address names.
 * @param {View} view @param {HTMLElement} root @param {Repository[]} all
 */
export function showTimeline(view, root, all) {
  const usable = all.filter((repository) => repository.periods.length > 0);
  const chosen = usable.find(({ name }) => name === view.text('repository')) ?? usable[0];
  const fresh = chosen && card('What can be restored',
    usable.length > 1 && view.tabs('repository', usable.map(({ name }) => [name, name])), restorable(view, chosen));
  const value = fresh?.querySelector('input')?.value ?? '';
  render(root, fresh);
  const input = root.querySelector('input');
  if (input && input !== document.activeElement) input.value = value;
}
