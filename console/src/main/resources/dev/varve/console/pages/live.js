// The page Live: the latest changes under a prefix. It resumes at its last revision.
import { TYPES } from './keys/collection.js';
import { textOf } from './keys/formats.js';
import {
  ApiError, NONE, badge, button, count, dateTime, empty, escaped, field, foldedCommands, h, href, may, member, needs,
  note, plural, prefixWords, prefixes, region, render, send, size, some, table, toBytes,
} from './keys/frame.js';
import { keyInput, same, typed, untyped } from './keys/notation.js';
import { watch } from './live/watch.js';

const ROWS = 200;

/** @param {Record<string, any>} change @param {number} number @returns {Change} */
function rowOf(change, number) {
  const [[kind, body]] = Object.entries(change);
  const key = member(body, 'key') ?? member(body, 'start') ?? NONE;
  const value = member(body, 'value');
  const large = body.type === 'string';
  const [type, item] = TYPES[body.type] ?? [];
  const end = kind === 'deleteRange' && (member(body, 'end') ?? 'the last key');
  const detail = value?.slice(0, 80)
    ?? (end ? `up to ${escaped(end)}` : large ? 'large string' : type ? `${type}, ${plural(body.size, item)}` : '');
  const text = (body.key ?? escaped(key)).toLowerCase();
  return { number, time: Date.now(), kind, key, text, detail, bytes: large ? body.size : value?.length };
}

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
  const prefixOf = () => view.bytes('prefix') ?? toBytes(may('read') ? '' : own[0]);
  let prefix = prefixOf();
  let filter = view.text('filter');
  /** @type {Change[]} The newest last. */
  let all = [];
  /** @type {Change[]} A flood of other keys does not displace these. */
  let matching = [];
  /** @type {string | undefined} */
  let revision;
  let [total, gap, drawing] = [0, 0, 0];
  let [paused, connected] = [false, false];
  /** False after a refusal: during an upgrade, a gateway may choose a node that lacks `large=size`. */
  let sizes = true;
  let connection = new AbortController();

  const prefixField = keyInput({ value: typed(prefix), placeholder: 'all keys' });
  const filterField = keyInput({
    type: 'search', value: filter, placeholder: 'part of a key',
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

  /** @param {Change} row */
  const matches = (row) => row.kind === 'deleteRange' || row.text.includes(filter.toLowerCase());

  function draw() {
    clearTimeout(drawing);
    drawing = 0;
    const rows = matching.slice(-ROWS).reverse();
    const allowed = may('read', prefix);
    render(view.tools, allowed && [h('span', { role: 'status' },
      paused ? badge('', 'Paused') : connected ? badge('good', 'Watching') : badge('warn', 'Connecting')),
    button(paused ? 'Resume' : 'Pause', () => {
      paused = !paused;
      restart();
    })]);
    render(content,
      !may('read') && h('p', 'row', 'Your prefixes:',
        own.map((each) => h('a', { class: 'mono', href: view.href({ prefix: each }) }, toBytes(each)))),
      gap > 0 && note('warn', `Changes before ${dateTime(gap)} are missing: the log no longer had them.`),
      !allowed ? needs('read', 'This prefix') : [
        total > 0 && h('small', null, `${plural(total, 'change')} received.`,
          rows.length < total && ` The latest ${count(rows.length)}${filter && ' that match'} are shown.`),
        rows.length ? changes(rows) : empty(total ? 'No change matches.' : 'Changes appear here as they happen.'),
        foldedCommands({
          call: { path: 'v1/watch', query: { prefix: some(prefix), large: 'size' } },
          varve: ['watch', ...prefixWords(prefix), '--after=now'],
        })]);
  }

  function lost() {
    revision = undefined;
    gap = Date.now();
  }

  /** @param {any[]} lines */
  function receive(lines) {
    connected = true;
    for (const line of lines) {
      revision = line.revision ?? revision;
      if (line.end?.code === 'compacted') lost();
      for (const change of line.changes ?? []) {
        const row = rowOf(change, ++total);
        if (all.push(row) > 2 * ROWS) all = all.slice(-ROWS);
        if (matches(row) && matching.push(row) > 2 * ROWS) matching = matching.slice(-ROWS);
      }
    }
    drawing ||= setTimeout(draw, 250);
  }

  const again = view.poll(async (working) => {
    if (paused || !may('read', prefix)) return send({ path: 'livez', signal: view.signal }); // Notices a dead node.
    connection = new AbortController();
    const signal = AbortSignal.any([view.signal, connection.signal]);
    try {
      const query = { prefix: some(prefix), after: revision, types: true, large: sizes ? 'size' : undefined };
      sizes = true;
      return await watch(query, signal, working, receive);
    } catch (error) {
      if (signal.aborted) return null;
      if (error instanceof ApiError && error.status === 410) return lost();
      sizes = !(error instanceof ApiError && error.status === 400);
      throw error;
    } finally {
      connected = false;
      draw();
    }
  }, () => (paused ? 3000 : 500));

  function restart() {
    connection.abort();
    connected = false;
    again();
    draw();
  }

  view.onchange = () => {
    filter = view.text('filter');
    if (document.activeElement !== filterField) filterField.value = filter;
    matching = all.filter(matches);
    if (!same(prefix, prefixOf())) {
      prefix = prefixOf();
      prefixField.value = typed(prefix);
      [all, matching, revision, total, gap, paused] = [[], [], undefined, 0, 0, false];
      restart();
    }
    draw();
  };
  draw();
}
