// The place in the tree that an address stands for, and its separator.
import { NONE, member, raw } from './frame.js';

/** The keys of Redis's database N begin with `@redis-db/N/`. */
export const DATABASE = /^@redis-db\/(\d+)\//;

/** @param {any} entry */
export const nameOf = (entry) => member(entry, 'key') ?? member(entry, 'prefix') ?? NONE;

/** The prefix of the keys of a Redis database; null for database 0, which has none. @param {number} database */
export const databasePrefix = (database) => (database > 0 ? `@redis-db/${database}/` : null);

/** Returns where the folders of a key end. @param {string} name @param {string | null} separator */
function folderEnds(name, separator) {
  if (!separator) return [...name.matchAll(/[/:]/g)].map((match) => match.index + 1);
  const ends = [];
  for (let at = 0; (at = name.indexOf(separator, at)) >= 0;) ends.push(at += separator.length);
  return ends;
}

/** @param {View} view @returns {Place} */
export function place(view) {
  const given = view.bytes('prefix');
  const bytes = given ?? view.bytes('key') ?? NONE;
  const name = raw(bytes);
  const [databaseFolder, database] = DATABASE.exec(name) ?? ['', 0];
  const separator = /^[ -~]+$/.exec(view.text('separator'))?.[0] ?? null;
  const ends = new Set([0, databaseFolder.length, ...folderEnds(name, separator)]);
  const folders = [...ends].sort((a, b) => a - b).map((end) => bytes.subarray(0, end));
  const folder = folders[folders.length - 1];
  return { prefix: given ?? folder, folder, folders, separator, database: Number(database) };
}
