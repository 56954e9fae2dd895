// What only a stream has: ids that are times, and consumer groups.
import { h } from '../../lib/dom.js';
import { count, dateTime } from '../../lib/format.js';
import { table } from '../../lib/ui.js';

/** Ids outside the years 2001 to 2286 were chosen by a client, and are no times. */
const TIME_ID = /^(\d{13})-\d+$/;

/** Shows an id, with its time if it is one. @param {string} id */
export function streamId(id) {
  const millis = TIME_ID.exec(id)?.[1];
  return millis ? [h('div', 'moment', `${dateTime(Number(millis))}.${millis.slice(-3)}`), h('div', 'muted', id)] : id;
}

/**
 * @param {ItemPage} page each item has name, consumers, pending entries, last delivered id, and lag
 * @param {(string: ItemString) => Child} cell
 */
export function groups({ items, next }, cell) {
  if (items.length === 0) return h('small', null, 'The stream has no consumer groups.');
  return [table('Consumer groups', [
    ['Group', (group) => cell(group[0]), 'item'],
    ['Lag', (group) => (group[4] === '-1' ? 'unknown' : count(group[4])), 'num'],
    ['Pending', (group) => count(group[2]), 'num'],
    ['Consumers', (group) => count(group[1]), 'num wide'],
    ['Last delivered', (group) => streamId(group[3]), 'item wide'],
  ], items), next && h('small', null, `Only the first ${count(items.length)} groups are shown.`)];
}
