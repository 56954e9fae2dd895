// The time line of what a repository can restore, and the command that restores a chosen moment.
import { h, render } from '../../lib/dom.js';
import { dateTime } from '../../lib/format.js';
import { byReach, locationOf, repositoryCommand, whereToRun } from '../../lib/repositories.js';
import { card, field, note, table } from '../../lib/ui.js';
/** @import { Repository } from '../../lib/answers.js' */

/** When the clocks are set back, two times that lie up to two hours apart read the same. */
const SAME_READING_MS = 7_201_000;

/** @param {View} view @param {number} time */
const choose = (view, time) => time && view.go({ at: new Date(time).toISOString() }, true);

/**
 * Finds the last moment that a repository can restore, up to a chosen one. Times are shown and typed in whole seconds,
 * so a time that reads like that of a backup, or like the start or end of a period, means exactly that.
 * @param {Repository} repository @param {string} at
 * @returns {{to: string | undefined, covered: boolean}}
 */
function nearest({ periods, backups }, at) {
  const covers = (/** @type {string} */ time) =>
    periods.some(({ from, to }) => Date.parse(from) <= Date.parse(time) && Date.parse(time) <= Date.parse(to));
  const latest = (/** @type {string[]} */ times) => times.sort((a, b) => Date.parse(a) - Date.parse(b)).at(-1);
  const listed = [...periods.flatMap(({ from, to }) => [from, to]), ...backups.map(({ time }) => time)];
  const typed = dateTime(at);
  const meant = latest(listed.filter((time) => Math.abs(Date.parse(time) - Date.parse(at)) < SAME_READING_MS)
    .filter((time) => dateTime(time) === typed && covers(time)));
  if (meant || covers(at)) return { to: meant ?? new Date(at).toISOString(), covered: true };
  return { to: latest(periods.map(({ to }) => to).filter((to) => Date.parse(to) < Date.parse(at))), covered: false };
}

/** @param {View} view @param {Repository} repository @param {string} at the chosen moment */
function picture(view, { periods, backups }, at) {
  const start = Date.parse(periods[0].from);
  const length = Math.max(Date.now(), Date.parse(periods[periods.length - 1].to), start + 1) - start;
  /** @param {string} time */
  const place = (time) => `${Math.max(0, Math.min(1, (Date.parse(time) - start) / length)) * 100}%`;
  /** @param {MouseEvent & {currentTarget: HTMLElement, target: HTMLElement}} event */
  const onclick = ({ clientX, currentTarget, target }) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    choose(view, Date.parse(target.dataset.time ?? '')
      || Math.round((start + (clientX - left) / width * length) / 1000) * 1000);
  };
  return h('div', null, h('div', { class: 'timeline', 'aria-hidden': true, onclick },
    periods.map((p) => h('div', { style: { left: place(p.from), right: `calc(100% - ${place(p.to)})` } })),
    backups.map((b) => h('span', {
      class: b.spoiled && 'spoiled', title: dateTime(b.time), 'data-time': b.time, style: { left: place(b.time) },
    })),
    h('b', { style: { left: place(at) } })),
  h('small', 'head', h('span', null, dateTime(start)), h('span', 'wide', 'Bars can be restored. Dots are backups.',
    backups.some((b) => b.spoiled) && ' Red ones are damaged.'), h('span', null, 'now')));
}

/** @param {View} view @param {Repository} repository has at least one period */
function restorable(view, repository) {
  const { periods } = repository;
  const at = Date.parse(view.text('at')) ? view.text('at') : periods[periods.length - 1].to;
  const { to, covered } = nearest(repository, at);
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
 * Returns the repository that comes nearest to the chosen moment. Without one, and among equals, that is the one that
 * reaches furthest.
 * @param {Repository[]} repositories @param {string} at
 */
function best(repositories, at) {
  const distance = (/** @type {Repository} */ repository) => {
    const { to, covered } = nearest(repository, at);
    return covered ? 0 : to ? Date.parse(at) - Date.parse(to) : Number.MAX_SAFE_INTEGER;
  };
  const sorted = byReach(repositories);
  return (Date.parse(at) ? sorted.sort((a, b) => distance(a) - distance(b)) : sorted)[0];
}

/**
 * Shows the repository that the address names, or else the best one.
 * @param {View} view @param {HTMLElement} root @param {Repository[]} all
 */
export function showTimeline(view, root, all) {
  const usable = all.filter((repository) => repository.periods.length > 0);
  const chosen = usable.find(({ name }) => name === view.text('repository')) ?? best(usable, view.text('at'));
  const fresh = chosen && card('What can be restored',
    usable.length > 1 && h('div', 'tabs', usable.map(({ name }) =>
      h('a', { href: view.href({ repository: name }), 'aria-current': name === chosen.name }, name))),
    restorable(view, chosen));
  const value = fresh?.querySelector('input')?.value ?? '';
  render(root, fresh);
  const input = root.querySelector('input');
  if (input && input !== document.activeElement) input.value = value;
}
