// Shows one page of the members of a Redis collection.
import { textOf } from './formats.js';
import { count, empty, fromBase64, h, link, size, table, toBytes } from './frame.js';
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

/** `items` is the server's position of a page, and `skipped` the number of items before it. */
const FIRST = { items: null, skipped: null };

/**
 * Reads the page that the address names. The page before it is read backwards from the same position.
 * @param {View} view @param {Bytes} key @param {string} type
 */
export async function readCollection(view, key, type) {
  const reverse = type in ORDERS && view.text('order') !== 'ascending';
  const query = { key, limit: PAGE_ITEMS, after: view.text('items') || null };
  const [page, previous, streamGroups] = await Promise.all([
    view.get('v1/items', { ...query, reverse }),
    query.after ? view.get('v1/items', { ...query, reverse: !reverse }) : undefined,
    type === 'stream' ? view.get('v1/items', { key, groups: true }) : undefined,
  ]);
  return { page, previous, groups: streamGroups };
}

/** A position belongs to one order, so a change of the order drops it. @param {View} view @param {string[]} names */
const orderTabs = (view, names) => h('div', 'row', h('div', 'tabs', [null, 'ascending'].map((order, i) => h('a', {
  href: view.href({ order, ...FIRST }), 'aria-current': (view.text('order') === 'ascending') === (i === 1),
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

/**
 * The number of items before a page. Only the middle pages need the count of the address, which writes can outdate.
 * @param {View} view @param {ItemPage} page @param {ItemPage} [previous]
 */
function skippedItems(view, { items, size: total, next }, previous) {
  if (!previous?.next) return previous?.items.length ?? 0;
  const most = total - items.length;
  return next ? Math.min(most - 1, Math.max(previous.items.length + 1, parseInt(view.text('skipped')) || 0)) : most;
}

/** @param {View} view @param {ItemPage} page @param {Content} content */
export function members(view, page, { previous, groups: streamGroups }) {
  const { type, items, next } = page;
  const rows = items.map((item) =>
    (type === 'stream' ? [streamId(item[1]), fields(item.slice(2))] : [item].flat().map(cell)));
  const skipped = skippedItems(view, page, previous);
  const back = previous?.next ? { items: previous.next, skipped: skipped - previous.items.length } : FIRST;
  const position = items.length > 0
    && `Items ${count(skipped + 1)} to ${count(skipped + items.length)} of ${count(page.size)}`;
  return [streamGroups && groups(streamGroups, cell), h('div', 'members stack',
    h('div', 'head', h('small', { role: 'status' }, position), type in ORDERS && orderTabs(view, ORDERS[type])),
    previous && !items.length ? empty('No further items.') : table('Members', TYPES[type].slice(2)
      .map((title, i) => [title, (/** @type {any} */ row) => row[i], title === 'Score' ? 'num' : 'item']), rows),
    h('div', 'row end',
      previous && [link('First items', view.href(FIRST)), link('Previous items', view.href(back))],
      next && link('Next items', view.href({ items: next, skipped: skipped + items.length }))))];
}
