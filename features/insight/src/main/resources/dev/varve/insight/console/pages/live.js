// The page Live: the latest changes under a prefix. It resumes at its last revision.
import { textOf } from './keys/formats.js';
import {
  ApiError, badge, button, count, dateTime, empty, field, foldedCommands, h, href, may, needs, note, plural,
  prefixWords, prefixes, region, render, send, size, some, table, toBytes, user,
} from './keys/frame.js';
import { keyInput, same, typed, untyped } from './keys/notation.js';
import { Feed } from './live/feed.js';
import { watch } from './live/watch.js';

/**
 * What the page had when it was left. `home` is the prefix of an address without one.
 * @type {{user: string, home: Bytes, feed: Feed, scrollY: number} | undefined}
 */
let left;

/** @param {Change} row */
function preview({ detail, bytes = 0 }) {
  if (typeof detail === 'string') return h('span', 'muted', detail);
  const cut = bytes > detail.length;
  const text = textOf(detail, cut);
  return text === null ? h('span', 'muted', 'binary') : h('span', 'mono', toBytes(text), cut && '…');
}

/** @param {Change[]} rows */
const changes = (rows) => table('Changes', [
  ['Received', (row) => dateTime(row.time).slice(11), 'time wide'],
  ['Change', ({ kind }) => badge(kind === 'put' ? 'good' : kind === 'expire' ? '' : 'bad',
    kind === 'deleteRange' ? 'delete range' : kind), 'kind'],
  ['Key', ({ kind, key }) => (kind === 'put' ? h('a', { class: 'mono brief', href: href('keys', { key }) }, key)
    : h('span', 'mono brief', key)), 'line'],
  ['Value', preview, 'line wide'],
  ['Size', ({ bytes }) => (bytes === undefined ? '' : size(bytes)), 'num size'],
], rows, (row) => String(row.number));

/** @param {View} view */
export function show(view) {
  const own = prefixes('read');
  if (!own.length) return view.root.append(needs('read'));
  const last = left?.user === user.name ? left : undefined;
  const home = last?.home ?? toBytes(may('read') ? '' : own[0]);
  const prefixOf = () => view.bytes('prefix') ?? home;
  let feed = last && same(last.feed.prefix, prefixOf()) ? last.feed : new Feed(prefixOf());
  feed.setFilter(view.text('filter'));
  const { name } = user;
  view.signal.addEventListener('abort', () => { left = { user: name, home, feed, scrollY }; });
  let drawing = 0;
  let connected = false;
  /** False after a refusal: during an upgrade, a gateway may choose a node that lacks `large=size`. */
  let sizes = true;
  let connection = new AbortController();

  const prefixField = keyInput({ value: typed(feed.prefix), placeholder: 'all keys' });
  const filterField = keyInput({
    type: 'search', value: feed.filter, placeholder: 'part of a key',
    oninput: () => view.go({ filter: filterField.value || null }, true),
  });
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    view.go({ prefix: untyped(prefixField.value) });
  }
  const content = region('Live changes', 'live');
  view.root.append(h('form', { class: 'row bottom', onsubmit }, field('Prefix', prefixField),
    h('button', null, 'Watch'), h('span', 'grow'), field('Filter', filterField)), content);

  function draw() {
    clearTimeout(drawing);
    drawing = 0;
    const { prefix, rows, total, gap, paused, filter } = feed;
    const allowed = may('read', prefix);
    render(view.tools, allowed && [h('span', { role: 'status' },
      paused ? badge('', 'Paused') : connected ? badge('good', 'Watching') : badge('warn', 'Connecting')),
    button(paused ? 'Resume' : 'Pause', () => {
      feed.paused = !feed.paused;
      restart();
    })]);
    render(content,
      !may('read') && h('p', 'row', 'Your prefixes:',
        own.map((each) => h('a', { class: 'mono', href: view.href({ prefix: each }) }, toBytes(each)))),
      gap > 0 && note('warn', `Changes before ${dateTime(gap)} are missing where the log no longer had them.`),
      !allowed ? needs('read', 'This prefix') : [
        total > 0 && h('small', null, `${plural(total, 'change')} received.`,
          rows.length < total && ` The latest ${count(rows.length)}${filter && ' that match'} are shown.`),
        rows.length ? changes(rows) : empty(total ? 'No change matches.' : 'Changes appear here as they happen.'),
        foldedCommands({
          call: { path: 'v1/watch', query: { prefix: some(prefix), large: 'size' } },
          varve: ['watch', ...prefixWords(prefix), '--after=now'],
        })]);
  }

  /** @param {any[]} lines */
  function receive(lines) {
    connected = true;
    for (const line of lines) feed.add(line);
    drawing ||= setTimeout(draw, 250);
  }

  const again = view.poll(async (working) => {
    const { prefix, paused, revision, gap } = feed;
    if (paused || !may('read', prefix)) return send({ path: 'livez', signal: view.signal }); // Notices a dead node.
    connection = new AbortController();
    const signal = AbortSignal.any([view.signal, connection.signal]);
    try {
      const query = { prefix: some(prefix), after: revision, large: sizes ? 'size' : undefined };
      sizes = true;
      return await watch(query, signal, working, receive);
    } catch (error) {
      if (signal.aborted) return null;
      if (error instanceof ApiError && error.status === 410) {
        return feed.skipTo(error.headers?.get('Varve-Oldest-Revision'));
      }
      sizes = !(error instanceof ApiError && error.status === 400);
      throw error;
    } finally {
      if (feed.gap > gap) again(); // The log may soon drop its oldest revision too.
      connected = false;
      draw();
    }
  }, () => (feed.paused ? 3000 : 500));

  function restart() {
    connection.abort();
    connected = false;
    again();
    draw();
  }

  view.onchange = () => {
    if (!same(feed.prefix, prefixOf())) {
      feed = new Feed(prefixOf());
      prefixField.value = typed(feed.prefix);
      restart();
    }
    feed.setFilter(view.text('filter'));
    if (document.activeElement !== filterField) filterField.value = feed.filter;
    draw();
  };
  draw();
  if (feed === last?.feed) scrollTo(0, last.scrollY);
}
