// Events: what has happened, narrowed by kind and time.
import { h, render } from '../lib/dom.js';
import { eventTable } from '../lib/events.js';
import { dateTime } from '../lib/format.js';
import { empty, field } from '../lib/ui.js';
import { foldedCommands, link } from './keys/frame.js';
/** @import { EventList } from '../lib/answers.js' */

export const right = 'monitor';

const PAGE_EVENTS = 100;

const KINDS = [['', 'All'], ['election,start', 'Elections and starts'], ['member', 'Members'], ['user', 'Users'],
  ['backup,restore', 'Backups and restores'], ['delete', 'Deletes'], ['shard', 'Shards']];

/** The option of `varve events` for each parameter. @type {Record<string, string>} */
const OPTIONS = { kind: '--kind', from: '--since', to: '--until' };

/** @param {View} view */
export function show(view) {
  /** A time of the address; null if it is missing or malformed. @param {string} name */
  const time = (name) => (Date.parse(view.text(name)) >= 0 ? new Date(view.text(name)).toISOString() : null);
  const query = () => ({ kind: view.text('kind') || null, from: time('from'), to: time('to') });

  /** @param {string} name @param {number} extraMillis makes the end include its whole second */
  function timeInput(name, extraMillis) {
    const input = h('input', { type: 'datetime-local', step: 1, max: '9999-12-31T23:59:59', onchange() {
      const chosen = Date.parse(input.value);
      view.go({ [name]: chosen >= 0 ? new Date(chosen + extraMillis).toISOString() : null }, true);
    } });
    return input;
  }
  const inputs = { from: timeInput('from', 0), to: timeInput('to', 999) };
  const [kinds, list] = [h('div', 'row'), h('div', 'stack')];
  view.root.append(h('section', { class: 'card', 'aria-label': 'Events' },
    h('div', 'head bottom', kinds, h('div', 'row', field('From', inputs.from), field('To', inputs.to))), list));

  function controls() {
    render(kinds, view.tabs('kind', KINDS));
    for (const [name, input] of Object.entries(inputs)) {
      const value = time(name);
      if (input !== document.activeElement) input.value = value ? dateTime(value).replace(' ', 'T') : '';
    }
  }

  const refresh = view.poll(async () => {
    const asked = query();
    /** @type {EventList} */
    const { events, more } = await view.get('v1/admin/events', { ...asked, limit: PAGE_EVENTS });
    const given = Object.entries(asked).filter(([, value]) => value);
    render(list,
      events.length ? eventTable('Events', events) : empty(given.length ? 'No event matches.' : 'There are no events.'),
      h('div', 'row end', asked.to && link('Newest', view.href({ to: null })),
        more && link('Older', view.href({ to: events[0].time }))),
      foldedCommands({
        call: { path: 'v1/admin/events', query: asked },
        varve: ['events', ...given.map(([name, value]) => `${OPTIONS[name]}=${value}`)],
      }));
  }, 5000);
  controls();
  view.onchange = () => {
    controls();
    refresh();
  };
}
