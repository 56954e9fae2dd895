// The requests of each shard, summed over the nodes that the clients have asked.
import { member } from '../../lib/bytes.js';
import { rates } from '../../lib/rates.js';
/** @import { Load, Reports, Top } from '../../lib/answers.js' */

/** @param {Load} load */
const requests = (load) => load.reads + load.writes;

/** The requests a second in the last ten seconds. */
export class ShardLoad {
  /** @param {Reports<Top>['nodes']} nodes */
  constructor(nodes) {
    const windows = nodes.map((node) => node.windows[0]);
    /** @type {Map<number, number>} */
    this.byShard = new Map();
    this.entries = windows.flatMap((window) => window.shards ?? []).sort((a, b) => requests(b) - requests(a));
    this.total = 0;
    this.spanning = 0;
    for (const window of windows) {
      const { shards = [], spanning, coveredMillis } = window;
      const rate = (/** @type {Load} */ load) => requests(load) * 1000 / Math.max(1, coveredMillis);
      for (const shard of shards) this.byShard.set(shard.id, this.of(shard) + rate(shard));
      this.total += rate(window);
      if (spanning) this.spanning += rate(spanning);
    }
    const [key] = rates(windows, 'keys').sort((a, b) => requests(b) - requests(a));
    this.busiestKey = key && { name: member(key, 'name'), rate: requests(key) };
  }

  /** @param {{id: number}} shard */
  of(shard) {
    return this.byShard.get(shard.id) ?? 0;
  }

  /** Whether some key divides the requests of a shard, also if it is hidden. @param {{id: number}} shard */
  isDivisible(shard) {
    return this.entries.some((entry) => entry.id === shard.id && entry.middle);
  }

  /** The key that halves the requests of a shard; null if it is unknown or hidden. @param {{id: number}} shard */
  middle(shard) {
    const middle = this.entries.find((entry) => entry.id === shard.id && entry.middle)?.middle;
    return middle ? member(middle, 'key') : null;
  }
}
