// The load of all nodes together.
/** @import { Busy, BusyList, Top } from './answers.js' */

export const NUMBERS = /** @type {const} */ (['reads', 'writes', 'readBytes', 'writtenBytes']);

/** @param {Top['windows']} windows @param {BusyList} [list] */
export function rates(windows, list) {
  /** @type {Map<string, Busy & {id: string}>} */
  const sums = new Map();
  for (const window of windows) {
    for (const entry of list ? window[list] : [/** @type {Busy} */ (window)]) {
      const id = entry.hidden ? `hidden ${sums.size}` : JSON.stringify([entry.name, entry.name64]);
      const sum = sums.get(id) ?? { ...entry, id, reads: 0, writes: 0, readBytes: 0, writtenBytes: 0 };
      for (const n of NUMBERS) sum[n] += entry[n] * 1000 / Math.max(1, window.coveredMillis);
      sums.set(id, sum);
    }
  }
  return [...sums.values()];
}
