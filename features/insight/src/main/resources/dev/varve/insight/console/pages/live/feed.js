// The changes that the page Live has received for one prefix, and the revision at which it goes on.
import { TYPES } from '../keys/collection.js';
import { NONE, escaped, member, plural } from '../keys/frame.js';

const ROWS = 200;

/** At most this many rows of earlier filters are kept. */
const EARLIER_ROWS = 1000;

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

export class Feed {
  /** The watch goes on after this revision. Without one, it starts now. @type {string | undefined} */
  revision;
  /** The number of received changes. */
  total = 0;
  /** When changes were last found to be missing; 0 for never. */
  gap = 0;
  paused = false;
  filter = '';
  /** The latest changes, the newest last. @type {Change[]} */
  #all = [];
  /** A flood of other keys does not displace these. @type {Change[]} */
  #matching = [];
  /** What earlier filters have shown, so that a mistyped filter loses nothing. @type {Change[]} */
  #earlier = [];

  /** @param {Bytes} prefix */
  constructor(prefix) {
    this.prefix = prefix;
  }

  /** The latest changes that match the filter, the newest first. */
  get rows() {
    return this.#matching.slice(-ROWS).reverse();
  }

  /** @param {Change} row */
  #matches = (row) => row.kind === 'deleteRange' || row.text.includes(this.filter.toLowerCase());

  /** @param {string} filter */
  setFilter(filter) {
    if (filter === this.filter) return;
    this.filter = filter;
    this.#earlier = [...new Set([...this.rows, ...this.#earlier])].slice(0, EARLIER_ROWS);
    this.#matching = [...new Set([...this.#earlier, ...this.#matching, ...this.#all])]
      .filter(this.#matches).sort((a, b) => a.number - b.number).slice(-2 * ROWS);
  }

  /** Notes a gap, and goes on at the oldest revision of the log. @param {string | null} [oldest] if it is known */
  skipTo(oldest) {
    this.revision = oldest && oldest !== this.revision ? oldest : undefined;
    this.gap = Date.now();
  }

  /** Takes a line of the watch. @param {any} line */
  add(line) {
    this.revision = line.revision ?? this.revision;
    if (line.end?.code === 'compacted') this.skipTo(line.end.oldest);
    for (const change of line.changes ?? []) {
      const row = rowOf(change, ++this.total);
      if (this.#all.push(row) > 2 * ROWS) this.#all = this.#all.slice(-ROWS);
      if (this.#matches(row) && this.#matching.push(row) > 2 * ROWS) this.#matching = this.#matching.slice(-ROWS);
    }
  }
}
