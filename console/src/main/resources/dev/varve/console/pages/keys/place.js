// The place in the tree that an address stands for, and its separator.
import { NONE, member, raw } from './frame.js';

/** The keys of Redis's database N begin with `@redis-db/N/`. */
export const DATABASE = /^@redis-db\/(\d+)\//;

/** @param {any} entry */
export const nameOf = (entry) => member(entry, 'key') ?? member(entry, 'prefix') ?? NONE;

/** Guesses from a page that was listed with `/`. @param {{entries: any[]}} page */
export function guess(page) {
  const found = page.entries.map((entry) => raw(nameOf(entry)))
    .filter((name) => name !== '@redis-db/').map((name) => /[/:]/.exec(name.replace(DATABASE, ''))?.[0]);
  const colons = found.filter((separator) => separator === ':').length;
  return colons && (!found.includes('/') || (member(page, 'next') && colons > found.length / 2)) ? ':' : '/';
}

/** Takes the chosen separator, or one in the prefix. @param {View} view @returns {Place} */
export function place(view) {
  const given = view.bytes('prefix');
  const bytes = given ?? view.bytes('key') ?? NONE;
  const name = raw(bytes);
  const database = DATABASE.exec(name)?.[0] ?? '';
  const rest = name.slice(database.length);
  const separator = (/^[ -~]+$/.exec(view.text('separator')) ?? /[/:]$/.exec(rest) ?? /[/:]/.exec(rest))?.[0];
  const ends = [0];
  for (let at = 0; separator && (at = name.indexOf(separator, at)) >= 0;) ends.push(at += separator.length);
  if (database && !ends.includes(database.length)) ends.push(database.length);
  const folders = ends.sort((a, b) => a - b).map((end) => bytes.subarray(0, end));
  const folder = folders[folders.length - 1];
  return { prefix: given ?? folder, folder, folders, separator, database };
}
