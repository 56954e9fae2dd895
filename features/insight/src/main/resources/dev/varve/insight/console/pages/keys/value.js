// The chosen key: its facts, its value, and what can be done with it.
import { TYPES, members, readCollection } from './collection.js';
import { deleteKey } from './delete.js';
import { edit } from './edit.js';
import { setExpiry } from './expiry.js';
import { SHOWN_BYTES, formatsOf, formatted, imageType } from './formats.js';
import {
  NONE, button, dateTime, empty, facts, foldedCommands, h, keyWords, may, needs, note, plural, raw, reveal, showChosen,
  size, timeLeft, toast,
} from './frame.js';
import { same } from './notation.js';
import { DATABASE, nameOf, place } from './place.js';
import { download, fileOf, read } from './read.js';
import { STEP } from './tree.js';

/** An image is shown whole, up to this size. */
const IMAGE_BYTES = 8 << 20;

/** Returns a function that updates it. @param {View} view @param {HTMLElement} root @param {Function} changed */
export function value(view, root, changed) {
  /** @type {Content} */
  let content = { id: '' };
  let busy = false;
  /** The key that is shown, and its page of items. */
  let shown = { key: '', items: '' };
  let deadline = 0;
  const release = () => URL.revokeObjectURL(content.image || '');
  view.signal.addEventListener('abort', release);

  /** @param {string} label @param {() => Promise<unknown>} task @param {string} [style] */
  const action = (label, task, style) => button(label, async () => {
    if (busy) return;
    busy = true;
    await task().catch((error) => toast(error.message));
    busy = false;
    changed();
  }, style);

  /** @param {Entry} entry */
  async function load({ key, type, revision, bytes }) {
    const id = [raw(key), revision, view.text('items'), view.text('order')].join(' ');
    if (id === content.id) return true;
    const collection = type ? await readCollection(view, key, type) : null;
    const start = type ? null : (await read(key, SHOWN_BYTES))?.value;
    const kind = start && bytes <= IMAGE_BYTES && imageType(start);
    const whole = kind && (await read(key, IMAGE_BYTES))?.value;
    release();
    content = { id, ...collection, start, image: whole && URL.createObjectURL(fileOf(whole, '', kind)) };
    return collection || start;
  }

  /** @param {Entry} entry */
  function string({ key, bytes }) {
    const { start, image } = content;
    if (!start?.length) return empty('The value is empty.');
    const cut = bytes > start.length;
    const formats = formatsOf(start, cut).filter((format) => image || format !== 'Image');
    const format = formats.find((each) => each === view.text('as')) ?? formats[0];
    return [h('div', 'head', view.tabs('as', formats.map((each) => [each, each])),
      action('Download', () => download(key))),
    format === 'Image' ? h('img', { class: 'image', src: image, alt: 'The value as an image' }) : [
      cut && note('', `Only the first ${size(start.length)} of ${size(bytes)} are shown.`),
      formatted('Value', start, cut, format)]];
  }

  /** @param {number} ms @returns {[string, string] | false} */
  function expiresAt(ms) {
    // The time that each answer takes must not move the shown second.
    if (Math.abs(Date.now() + ms - deadline) > 1000) deadline = Date.now() + ms;
    return new Date(deadline).getFullYear() < 10_000 && ['Expires at', dateTime(deadline)];
  }

  const closing = () => ({ ...STEP, prefix: place(view).prefix, after: view.bytes('after') });

  /** @param {Entry} entry */
  function details(entry) {
    const { key, type, ttl } = entry;
    const database = DATABASE.exec(raw(key));
    const [name, item] = type ? TYPES[type] : ['string'];
    const remove = async () => await deleteKey(key) && same(key, view.bytes('key') ?? NONE)
      && view.go(closing(), true);
    return [facts([['Type', name], type ? ['Size', plural(entry.size ?? 0, item)] : ['Value', size(entry.bytes)],
      ['Time left', ttl ? timeLeft(parseInt(ttl)) : 'no expiry'], !!ttl && expiresAt(parseInt(ttl)),
      database !== null && ['Redis database', database[1]], ['Revision', h('span', 'mono', entry.revision)]]),
    may('write', key) ? h('div', 'row', !type && action('Edit', () => edit(key, false)),
      action('Set expiry', () => setExpiry(entry)), action('Delete', remove, 'danger'))
      : h('small', null, 'Changing this key needs the right ', h('code', null, 'write'), '.'),
    content.page ? members(view, content.page, content) : string(entry),
    foldedCommands({ call: { path: type ? 'v1/items' : 'v1/key', query: { key } }, varve: ['get', ...keyWords(key)] })];
  }

  return view.poll(async () => {
    const [key, items] = [view.bytes('key') ?? NONE, view.text('items')];
    const allowed = key.length > 0 && may('read', key);
    const [first] = allowed ? (await view.get('v1/keys', { prefix: key, limit: 1, sizes: true })).entries : [];
    const entry = first && same(nameOf(first), key) && { ...first, key };
    const found = entry && await load(entry).catch((error) => {
      if (error.status !== 404 && error.status !== 409) throw error; // Otherwise the collection has just vanished.
    });
    if (!same(key, view.bytes('key') ?? NONE) || items !== view.text('items')) return;
    showChosen(root, raw(key), h('span', 'mono', key), view.href(closing()),
      found ? details(entry) : allowed ? empty('There is no such key.') : needs('read', 'This key'));
    if (shown.key === raw(key) && shown.items !== items) reveal(root.querySelector('.members'));
    shown = { key: raw(key), items };
  }, 3000);
}
