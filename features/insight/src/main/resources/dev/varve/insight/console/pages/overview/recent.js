// The recent events on the overview.
import { h } from '../../lib/dom.js';
import { eventTable } from '../../lib/events.js';
import { plural, relative } from '../../lib/format.js';
import { empty, note } from '../../lib/ui.js';
import { href } from '../../lib/view.js';
/** @import { EventList, ServerEvent } from '../../lib/answers.js' */

const DAY_MS = 86_400_000;
const LISTED_EVENTS = 5;

/** Each group has its own limit, so that frequent deletes or backups cannot displace an election. */
const GROUPS = ['election,start,member', 'user,backup,restore,delete,shard'];
const GROUP_EVENTS = 200;

/** Kind and action of failures, and their name. @type {[RegExp, string][]} */
const FAILURES = [
  [/^election (lost|again)/, 'lost leader'], [/^start/, 'unclean restart'], [/^backup/, 'backup failure'],
  [/^shard cancel/, 'cancelled job'], [/^shard refill/, 'lost replica'], [/^shard outage/, 'shard outage'],
  [/^shard recover/, 'recovered shard'], [/transfer-failed$/, 'failed transfer']];

/** Returns the newest events, oldest first. @param {View} view */
export async function recentEvents(view) {
  /** @type {EventList[]} */
  const lists = await Promise.all(GROUPS.map((kind) => view.get('v1/admin/events', { kind, limit: GROUP_EVENTS })));
  return lists.flatMap((list) => list.events).sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}

/** Sums up the failures of the last day, of which the findings say nothing any more. @param {ServerEvent[]} events */
export function pastFailures(events) {
  const failures = events.filter((event) => event.warning && Date.now() - Date.parse(event.time) < DAY_MS);
  const last = failures.at(-1);
  if (!last) return null;
  const parts = FAILURES.flatMap(([pattern, name]) => {
    const matching = failures.filter(({ kind, action }) => pattern.test(`${kind} ${action}`));
    return matching.length ? plural(matching.length, name) : [];
  });
  // Each node reports the same time without a leader, so these events are not counted.
  if (failures.some(({ action }) => action === 'none')) parts.push('time without a leader');
  return note('', `In the last day: ${parts.join(', ') || plural(failures.length, 'failure')}. `,
    `The last failure was ${relative(last.time)}. `,
    h('a', { href: href('events', { from: failures[0].time }) }, 'Show what happened'));
}

/** @param {ServerEvent[]} events */
export const recentList = (events) => [
  h('div', 'head', h('h2', null, 'Recent events'),
    h('small', null, 'The charts mark events, and failures in red. ', h('a', { href: href('events') }, 'Show all'))),
  events.length ? eventTable('Recent events', events.slice(-LISTED_EVENTS)) : empty('There are no events.')];
