// What the files of each node hold: live data, log that is kept on purpose, dead bytes, and retired shards.
import { dot } from '../../lib/chart.js';
import { h } from '../../lib/dom.js';
import { size } from '../../lib/format.js';
import { absent, bar, known } from '../../lib/nodes.js';
import { card, table } from '../../lib/ui.js';
/** @import { Sample } from '../../lib/answers.js' */

/** A count of all keys, and the sizes of each node at that time. */
/** @typedef {{bytes: number, time: string, samples: Record<string, Sample>}} Count */

const [LIVE, KEPT, DEAD, RETIRED] = [0, 2, 4, 1];

/**
 * Divides the files of a node, except those of retired shards. The store's own `liveBytes` includes the kept log and
 * some old values, so a count of all keys is better. The kept log also holds the newest live values; with a count,
 * these are not counted twice.
 * @param {Sample} sample
 * @param {number} [counted] the bytes of all keys and values
 * @returns {{live?: number, kept?: number | null, dead?: number, shares: number[]}} a sample may lack the kept log
 */
function divide({ fileBytes, retiredBytes, liveBytes: stored, keptLogBytes: log }, counted) {
  if (typeof fileBytes !== 'number' || typeof stored !== 'number') return { shares: [0, 0, 0] };
  const files = fileBytes - (retiredBytes ?? 0);
  const surelyDead = Math.max(0, files - stored);
  if (counted === undefined) {
    const live = files - surelyDead; // `liveBytes` counts values before compression.
    return { live, kept: log, dead: surelyDead, shares: [live - (log ?? 0), log ?? 0, surelyDead] };
  }
  const rest = Math.max(0, files - counted);
  const dead = Math.min(rest, typeof log === 'number' ? Math.max(surelyDead, rest - log) : surelyDead);
  return { live: counted, kept: typeof log === 'number' ? rest - dead : null, dead,
    shares: [counted, typeof log === 'number' ? rest - dead : 0, dead] };
}

/** @param {import('../../lib/history.js').History} history @param {Count} [all] @param {boolean} [sharded] */
export function disks(history, all, sharded) {
  const rows = [...history.nodes.keys()].map((node) => {
    const now = history.last(node);
    if (all && now.fileBytes !== undefined) all.samples[node] ??= now;
    const sample = all?.samples[node] ?? now;
    const { shares, ...parts } = divide(sample, all?.bytes);
    const { fileBytes: files, retiredBytes: retired } = sample;
    return { node, free: now.freeBytes, files, retired, ...parts, shares: [...shares, retired ?? 0] };
  });
  const hasRetired = rows.some((row) => row.retired);
  /** @type {[string, (row: typeof rows[0]) => string, string][]} */
  const retired = hasRetired ? [['Retired', (r) => known(r.retired, size), 'num']] : [];
  const most = Math.max(1, ...rows.map((row) => row.shares.reduce((a, b) => a + b)));
  /** @param {string} sign */
  const bound = (sign) => (/** @type {number} */ n) => (all ? '' : sign) + size(n);
  return card('Live and dead bytes',
    h('div', 'legend', h('span', null, dot(LIVE), 'Live'), h('span', null, dot(KEPT), 'Kept log'),
      h('span', null, dot(DEAD), 'Dead'), hasRetired && h('span', null, dot(RETIRED), 'Retired shards')),
    absent(history.missing), table('Live and dead bytes', [
      ['Node', (r) => [r.node, bar(...[LIVE, KEPT, DEAD, RETIRED].map((color, i) => [r.shares[i] / most, color]))],
        'name'],
      ['Live', (r) => known(r.live, bound('≤ ')), 'num'],
      ['Kept log', (r) => known(r.kept, bound('≤ ')), 'num'],
      ['Dead', (r) => known(r.dead, bound('≥ ')), 'num'],
      ...retired,
      ['All files', (r) => known(r.files, size), 'num wide'],
      ['Free disk', (r) => known(r.free, size), 'num wide']], rows, (r) => r.node),
    h('small', null,
      all ? `As counted at ${all.time}.`
        : `${sharded ? 'With shards' : 'Without a count of all keys'}, Live includes log and old values.`,
      ' Log is kept on purpose: for recovery, watches, the archive, and nodes that were away.',
      ' Dead bytes are old values and deleted keys. The server reclaims them by itself.',
      hasRetired && [' A merge leaves its two shards behind as retired, and the cluster deletes them later. ',
        h('a', { href: '#/shards' }, 'Show the retired shards'), '.']));
}
