// One page of one level of the tree.
import { TYPES } from './collection.js';
import { put } from './edit.js';
import {
  NONE, badge, button, commands, count, empty, foldedCommands, h, identify, link, may, member, needs, plural,
  prefixWords, prefixes, raw, render, reveal, size, some, table, toBytes, toast,
} from './frame.js';
import { same } from './notation.js';
import { DATABASE, nameOf, place } from './place.js';

/** The parameters that the choice of another key removes. */
const UNREAD = { items: null, skipped: null, as: null };

/** The parameters that a step to another folder removes. */
export const STEP = { after: null, key: null, ...UNREAD };

const PAGE_KEYS = 100;

/** @param {any} entry */
const idOf = (entry) => `${entry.prefix64} ${entry.prefix}`;

/** @param {Bytes} prefix */
function nothing(prefix) {
  if (prefix.length) {
    if (may('read', prefix)) return empty('No key begins with this prefix.');
    return [prefixes('read').some((own) => raw(toBytes(own)).startsWith(raw(prefix)))
      && empty('No key that you may read begins with this prefix.'), needs('read', 'This prefix')];
  }
  const own = prefixes('write')[0];
  return h('div', 'stack first', h('h2', null, may('read') ? 'The store is empty' : 'Your prefixes have no keys'),
    own !== undefined && ['Put the first key with “New key”, or from a terminal:',
      commands(put(toBytes(`${own}hello`), toBytes('world'), ''))]);
}

/**
 * The `varve` command of a listing. It takes one separator, so there is none for folders of both kinds.
 * @param {Place} place @param {any[]} entries
 */
function listCommand({ prefix, separator }, entries) {
  const ends = new Set(entries.filter((entry) => !('bytes' in entry)).map((entry) => raw(nameOf(entry)).slice(-1)));
  const only = separator ?? (ends.size > 1 ? null : [...ends][0] ?? '/');
  return only ? ['ls', ...prefixWords(prefix), '--folders', `--separator=${only}`] : undefined;
}

/** Returns a function that shows the present address. @param {View} view @param {HTMLElement} root */
export function tree(view, root) {
  /** @type {Usage} */
  let usage = { id: '' };
  /** Running and recent counts. */
  const counts = new Map();
  let draw = () => {};
  let listed = '';
  const position = () => view.href({ ...STEP, prefix: place(view).prefix, after: view.bytes('after') });

  /** @param {string} id @param {Bytes} prefix @param {string | null} separator */
  function measure(id, prefix, separator) {
    /** @type {Usage} */
    const own = { id };
    if (!may('monitor') || !may('read', prefix)) return own;
    counts.set(id, own);
    view.get('v1/admin/usage', { prefix: some(prefix), separator, limit: 1000 }).then(({ nodes: [all] }) => {
      setTimeout(() => counts.delete(id), 10_000);
      if (!all?.keys) return;
      own.total = `${all.estimated ? 'About ' : ''}${plural(all.keys, 'key')}, ${size(all.bytes)}`;
      if (all.complete) own.folders = new Map(all.children.map((/** @type {any} */ c) => [idOf(c), c]));
      else own.total = 'The count timed out.';
      if (usage !== own || listed !== position()) return;
      if (root.querySelector('.folder')) draw(); // Keys have their sizes already.
      else root.querySelector('.total')?.replaceChildren(own.total);
    }, () => { // The next refresh asks again.
      counts.delete(id);
      own.id = '';
    });
    return own;
  }

  /** @param {any} entry @param {Place} place */
  function row(entry, { prefix, folder }) {
    const bytes = nameOf(entry);
    const isKey = 'bytes' in entry;
    const name = bytes.length > folder.length ? bytes.subarray(folder.length) : bytes;
    const database = !isKey && DATABASE.exec(raw(bytes));
    const sized = isKey ? { ...entry, bytes: entry.bytes + bytes.length } : usage.folders?.get(idOf(entry));
    const about = sized?.estimated ? '≈' : '';
    const href = view.href(isKey ? { prefix, key: bytes, ...UNREAD } : { ...STEP, prefix: bytes });
    const current = isKey && same(bytes, view.bytes('key') ?? NONE);
    return [raw(bytes), [
      h('a', { href, class: `mono ${isKey ? 'key' : 'folder'}${name.length > 100 ? ' brief' : ''}`,
        'aria-current': current }, name), ' ',
      [TYPES[entry.type]?.[0], database && `Redis database ${database[1]}`, entry.ttl && 'expires']
        .map((text) => text && badge('', text)),
    ], sized?.keys && about + count(sized.keys), sized && about + size(sized.bytes)];
  }

  /** Goes to the page before a listing, whose start a backward listing finds. @param {Query} query */
  const back = (query) => view.get('v1/keys', { ...query, reverse: true }).then(
    ({ entries }) => view.go({ after: entries.length === PAGE_KEYS ? nameOf(entries.at(-1)) : null }),
    (error) => view.signal.aborted || toast(error.message));

  const again = view.poll(async () => {
    const [at, here, after] = [position(), place(view), view.bytes('after')];
    const { prefix, folders, separator } = here;
    const query = {
      prefix: some(prefix), folders: !separator, delimiter: separator, sizes: true, readable_only: true,
      limit: PAGE_KEYS, after,
    };
    const page = await view.get('v1/keys', query);
    const [{ entries }, next] = [page, member(page, 'next')];
    if (!entries.length) await identify(view.signal); // The listing also leaves out the keys of a lost right.
    if (at !== position()) return;
    const id = [raw(prefix), separator, !entries.length].join();
    if (usage.id !== id) usage = counts.get(id) ?? measure(id, prefix, separator);
    draw = () => render(root,
      h('div', 'head',
        h('nav', { class: 'crumbs', 'aria-label': 'Folders', tabindex: -1 }, folders.map((path, i) => h('a', {
          href: view.href({ ...STEP, prefix: some(path) }), class: i > 0 && 'mono',
        }, i ? path.subarray(folders[i - 1].length) : 'All keys'))),
        h('div', 'row', h('small', null, 'Separator'), h('div', 'tabs', [null, '/', ':'].map((each) => h('a', {
          href: view.href({ separator: each, after: null }), 'aria-current': each === separator,
        }, each ?? 'Both'))))),
      entries.length ? h('div', { key: at }, table('Keys', [
        ['Name', (r) => r[1], 'name'], ['Keys', (r) => r[2], 'num'], ['Size', (r) => r[3], 'num'],
      ], entries.map((/** @type {any} */ entry) => row(entry, here)), (r) => r[0]))
        : after ? empty('No further keys.') : nothing(prefix),
      h('div', 'head', h('small', 'total', usage.total), h('div', 'row',
        after && [link('First', view.href({ after: null })), button('Previous', () => back(query))],
        next && link('Next', view.href({ prefix, after: next })))),
      entries.length > 0 && foldedCommands({ call: { path: 'v1/keys', query }, varve: listCommand(here, entries) }));
    draw();
    // The link that had the focus is gone.
    if (listed && listed !== at && document.activeElement === document.body) root.querySelector('nav')?.focus();
    if (listed && listed !== at) reveal(root);
    listed = at;
  }, 5000);

  return (/** @type {boolean} */ written) => {
    if (written) {
      usage.id = '';
      counts.clear();
    }
    if (written || listed !== position()) again();
    else draw();
  };
}
