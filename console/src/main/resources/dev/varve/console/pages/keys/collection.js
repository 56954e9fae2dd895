// Shows one page of the members of a Redis collection.
import { textOf } from './formats.js';
import { fromBase64, h, link, size, table, toBytes } from './frame.js';
import { groups, streamId } from './stream.js';

/** @type {Record<string, string[]>} The names of a type, of its item, and of its columns. */
export const TYPES = {
  hash: ['hash', 'field', 'Field', 'Value'],
  set: ['set', 'member', 'Member'],
  list: ['list', 'element', 'Element'],
  zset: ['sorted set', 'member', 'Member', 'Score'],
  stream: ['stream', 'item', 'ID', 'Fields'],
};

/** @type {Record<string, string[]>} The types that are shown from their end, and the names of both orders. */
const ORDERS = { zset: ['Highest first', 'Lowest first'], stream: ['Newest first', 'Oldest first'] };

const PAGE_ITEMS = 50;
const CELL_BYTES = 1024;

/** Reads the page that the address names. @param {View} view @param {Bytes} key @param {string} type */
export async function readCollection(view, key, type) {
  const reverse = type in ORDERS && view.text('order') !== 'ascending';
  const [page, streamGroups] = await Promise.all([
    view.get('v1/items', { key, limit: PAGE_ITEMS, reverse, after: view.text('items') || null }),
    type === 'stream' ? view.get('v1/items', { key, groups: true }) : undefined,
  ]);
  return { page, groups: streamGroups };
}

/** A position belongs to one order, so a change of the order drops it. @param {View} view @param {string[]} names */
const orderTabs = (view, names) => h('div', 'row', h('div', 'tabs', [null, 'ascending'].map((order, i) => h('a', {
  href: view.href({ order, items: null }), 'aria-current': (view.text('order') === 'ascending') === (i === 1),
}, names[i]))));

/** @param {ItemString} string */
function cell(string) {
  const bytes = typeof string === 'string' ? toBytes(string) : fromBase64(string.base64);
  if (bytes.length <= CELL_BYTES) return bytes;
  const start = bytes.subarray(0, CELL_BYTES);
  return [toBytes(textOf(start, true) ?? start), h('span', 'muted', `… ${size(bytes.length)}`)];
}

/** The fields of a stream's entry. @param {any[]} strings names and values in turn */
const fields = (strings) => [strings.slice(0, 100).map((name, i) => i % 2 === 0
  && h('div', null, h('span', 'muted', cell(name), ' '), cell(strings[i + 1]))), strings.length > 100 && '…'];

/** @param {View} view @param {ItemPage} page @param {ItemPage} [streamGroups] */
export function members(view, { type, items, next }, streamGroups) {
  const rows = items.map((item) =>
    (type === 'stream' ? [streamId(item[1]), fields(item.slice(2))] : [item].flat().map(cell)));
  return [streamGroups && groups(streamGroups, cell), type in ORDERS && orderTabs(view, ORDERS[type]),
    table('Members', TYPES[type].slice(2)
      .map((title, i) => [title, (/** @type {any} */ row) => row[i], title === 'Score' ? 'num' : 'item']), rows),
    h('div', 'row end', view.text('items') && link('First items', view.href({ items: null })),
      next && link('Next items', view.href({ items: next })))];
}
