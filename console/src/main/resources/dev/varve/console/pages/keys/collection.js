// Shows one page of the members of a Redis collection.
import { textOf } from './formats.js';
import { fromBase64, h, link, size, table, toBytes } from './frame.js';

/** @type {Record<string, string[]>} The names of a type, of its item, and of its columns. */
export const TYPES = {
  hash: ['hash', 'field', 'Field', 'Value'],
  set: ['set', 'member', 'Member'],
  list: ['list', 'element', 'Element'],
  zset: ['sorted set', 'member', 'Member', 'Score'],
  stream: ['stream', 'item', 'ID', 'Fields'],
};

const CELL_BYTES = 1024;

/** @param {string | {base64: string}} string */
function cell(string) {
  const bytes = typeof string === 'string' ? toBytes(string) : fromBase64(string.base64);
  if (bytes.length <= CELL_BYTES) return bytes;
  const start = bytes.subarray(0, CELL_BYTES);
  return [toBytes(textOf(start, true) ?? start), h('span', 'muted', `… ${size(bytes.length)}`)];
}

/** The fields of a stream's entry. @param {any[]} strings names and values in turn */
const fields = (strings) => [strings.slice(0, 100).map((name, i) => i % 2 === 0
  && h('div', null, h('span', 'muted', cell(name), ' '), cell(strings[i + 1]))), strings.length > 100 && '…'];

/** @param {View} view @param {{type: string, items: any[], next: string | null}} page */
export function members(view, { type, items, next }) {
  const rows = items.map((item) =>
    (type === 'stream' ? [cell(item[1]), fields(item.slice(2))] : [item].flat().map(cell)));
  return [table('Members', TYPES[type].slice(2)
    .map((title, i) => [title, (/** @type {any} */ row) => row[i], title === 'Score' ? 'num' : 'item']), rows),
  h('div', 'row end', view.text('items') && link('First items', view.href({ items: null })),
    next && link('Next items', view.href({ items: next })))];
}
