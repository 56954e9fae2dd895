// Events of the server or cluster, as rows of a table.
import { member, raw } from './bytes.js';
import { h } from './dom.js';
import { count, dateTime } from './format.js';
import { badge, table } from './ui.js';
/** @import { KeyBound, ServerEvent } from './answers.js' */

/** Shows a key that may be cut or hidden. @param {KeyBound} bound @param {string} [name] of its member */
export const keyBound = (bound, name = 'key') =>
  (bound.hidden ? h('span', 'muted', '(hidden)') : h('span', 'mono', member(bound, name), bound.cut && '…'));

/** Whether a range has exactly the keys that begin with its start. @param {KeyBound} start @param {KeyBound} end */
function isPrefix(start, end) {
  const [from, to] = [start, end].map((bound) => raw(member(bound, 'key') ?? ''));
  const next = from.slice(0, -1) + String.fromCharCode(from.charCodeAt(from.length - 1) + 1);
  return !start.cut && !end.cut && to === next;
}

/** @param {NonNullable<ServerEvent['range']>} range */
function keys({ start, end }) {
  if (start?.hidden || end?.hidden) return 'Keys that you may not read';
  if (start && end && isPrefix(start, end)) return ['Keys that begin with ', keyBound(start)];
  if (!start && !end) return 'All keys';
  return ['Keys', start && [' from ', keyBound(start)], end && [' before ', keyBound(end)]];
}

/** The sentence of an event, and below it what the sentence leaves out. @param {ServerEvent} event */
function description(event) {
  const details = [
    event.kind === 'shard' && event.range?.start
      ? ['At the key ', keyBound(event.range.start)] : event.range && keys(event.range),
    event.user && ['By ', event.user],
    event.count > 1 && `${count(event.count)} such events in a row`,
  ].filter(Boolean);
  return [h('p', null, event.warning && h('span', 'sr', 'Failure: '), event.message),
    details.length > 0 && h('p', 'muted', details.map((detail, i) => [i > 0 && ' · ', detail]))];
}

/** Shows the newest event first. @param {string} label @param {ServerEvent[]} events oldest first */
export const eventTable = (label, events) => h('div', 'events', table(label, [
  ['Time', (event) => dateTime(event.time), 'time'],
  ['Kind', (event) => badge(event.warning ? 'bad' : '', event.kind), 'wide'],
  ['Event', (event) => h('div', event.warning ? 'event failure' : 'event', description(event)), 'name'],
  ['Node', (event) => event.node, 'wide'],
], events.toReversed(), (event) => `${event.time} ${event.kind} ${event.action} ${event.node}`));
