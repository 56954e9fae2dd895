// The space under a prefix, as a tree map and a table. A count is costly, so it is not repeated.
import {
  button, card, commands, count, empty, escaped, h, href, may, member, needs, note, percent, plural, prefixes, raw,
  render, size, some, table, toBytes, toHex,
} from '../keys/frame.js';
/** @import { Reports, Space, Usage } from '../../lib/answers.js' */

/**
 * Splits a box into tiles that are nearly square: each cut halves the sum, across the longer side.
 * @param {number[]} sizes positive, the largest first
 * @param {number[]} box left, top, width and height, from 0 to 1
 * @param {number} aspect of the whole map
 * @returns {number[][]}
 */
function tiles(sizes, box, aspect) {
  if (sizes.length < 2) return sizes.map(() => box);
  const total = sizes.reduce((a, b) => a + b);
  let [n, sum] = [1, sizes[0]];
  while (n < sizes.length - 1 && sum + sizes[n] / 2 < total / 2) sum += sizes[n++];
  const axis = +(box[2] * aspect < box[3]);
  const [first, second] = [[...box], [...box]];
  first[axis + 2] *= sum / total;
  second[axis] += first[axis + 2];
  second[axis + 2] -= first[axis + 2];
  return [...tiles(sizes.slice(0, n), first, aspect), ...tiles(sizes.slice(n), second, aspect)];
}

/** @param {Space} s @param {string} text */
const about = (s, text) => (s.estimated ? `≈ ${text}` : text);

/** @param {View} view @param {(all: Usage) => void} total gets each count of all keys */
export function space(view, total) {
  const element = h('div', 'stack');
  const wanted = () => view.href({});
  let counted = '';

  /** @param {Uint8Array} prefix @param {string | null} separator @param {Usage} usage */
  function content(prefix, separator, usage) {
    const rows = usage.children.map((child) => {
      const folder = member(child, 'prefix');
      const key = folder ?? member(child, 'key') ?? prefix;
      return { ...child, key, name: key.length > prefix.length ? key.subarray(prefix.length) : key,
        link: folder ? view.href({ prefix: key, separator }) : href('keys', { key, separator }) };
    });
    const large = rows.filter((r) => r.bytes > usage.bytes / 500);
    const rest = large.reduce((sum, r) => sum - r.bytes, usage.bytes);
    const boxes = tiles([...large.map((r) => r.bytes), rest].filter((n) => n > usage.bytes / 500), [0, 0, 1, 1], 1.5);
    return [
      !usage.complete && note('warn', 'Counting took too long. These numbers cover only the first keys.'),
      h('div', 'grid', h('div', { class: 'treemap', 'aria-hidden': true }, boxes.map((box, i) => {
        const r = large.at(i);
        const [left, top, width, height] = box.map((n) => `${n * 100}%`);
        return h(r ? 'a' : 'div', { href: r?.link, tabindex: r && -1, title: r && escaped(r.key),
          style: { left, top, width, height, '--share': `${r ? 12 + 26 * r.bytes / large[0].bytes : 0}%` } },
        h('div', null, h('b', null, r ? escaped(r.name) : 'Others'), size(r?.bytes ?? rest)));
      })), table('Space by prefix', [
        ['Name', (r) => h('a', { class: 'mono brief', href: r.link }, r.name), 'name'],
        ['Keys', (r) => about(r, count(r.keys)), 'num'], ['Size', (r) => about(r, size(r.bytes)), 'num'],
        ['Share', (r) => percent(r.bytes / usage.bytes), 'num wide']], rows, (r) => toHex(r.key))),
      h('small', null, about(usage, size(usage.bytes)), ' in ', plural(usage.keys, 'key'), ', before compression.',
        usage.estimated && ' ≈ marks estimates.',
        usage.omitted > 0 && ` ${count(usage.omitted)} more are not listed.`)];
  }

  const refresh = view.poll(async () => {
    const asked = counted = wanted();
    const prefix = view.bytes('prefix') ?? toBytes('');
    const separator = view.text('separator') || null;
    /** @param {Child} body */
    const draw = (body) => {
      const ends = [...prefix.keys()]
        .filter((i) => i === prefix.length - 1 || (separator ?? '/:').includes(raw(prefix)[i]));
      element.classList.remove('stale');
      const focused = element.contains(document.activeElement);
      render(element, card('Space by prefix', [h('small', null, 'Separator'),
        h('div', 'tabs', [null, '/', ':'].map((s) =>
          h('a', { href: view.href({ separator: s }), 'aria-current': s === separator }, s ?? 'Both'))),
        h('a', { class: 'button', href: href('keys', { prefix, separator }) }, 'Show the keys'),
        button('Count again', refresh)],
      h('nav', { class: 'row', 'aria-label': 'Prefix' }, h('a', { href: view.href({ prefix: null }) }, 'All keys'),
        ends.map((end, i) => ['›', h('a', { class: 'mono', href: view.href({ prefix: prefix.subarray(0, end + 1) }) },
          prefix.subarray(i && ends[i - 1] + 1, end + 1))])), body));
      if (focused && !element.contains(document.activeElement)) [...element.querySelectorAll('nav a')]
        .map((a) => /** @type {HTMLElement} */ (a)).pop()?.focus();
    };
    if (!may('read', prefix)) {
      const own = prefixes('read').map((p) => h('a', { class: 'mono', href: view.href({ prefix: p }) }, toBytes(p)));
      return draw(own.length ? [note('', 'You may not read all keys here. Choose a prefix that you may read:'),
        h('p', 'row', own)] : needs('read', 'Counting keys'));
    }
    if (!element.firstChild) draw(empty('Counting…'));
    else element.classList.add('stale');
    /** @type {Reports<Usage>} */
    const { nodes: [usage] } = await view.get('v1/admin/usage', { prefix: some(prefix), separator, timeout: '20s' });
    if (!prefix.length && usage.complete) total(usage);
    if (asked !== wanted()) return;
    draw(usage.keys || !usage.complete ? content(prefix, separator, usage)
      : prefix.length ? empty('No key has this prefix.') : [empty('The store is empty. Put the first key:'), commands({
        call: { method: 'PUT', path: 'v1/key', query: { key: 'city' }, body: 'Uppsala' },
        varve: ['put', 'city', 'Uppsala'],
      })]);
  });
  return { element, update: () => counted === wanted() || refresh() };
}
