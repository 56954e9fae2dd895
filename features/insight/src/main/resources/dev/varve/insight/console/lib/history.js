// The series of all nodes. After the first answer, only new values are fetched.
/** @import { HistoryReport, Reports, Sample } from './answers.js' */

export class History {
  /** @type {Map<string, Map<number, Sample>>} */
  nodes = new Map();
  /** The times of the period, in seconds. @type {number[]} */
  times = [];
  /** @type {Reports<HistoryReport>['missing']} */
  missing = [];
  /** @type {number | undefined} */
  #after;
  #answered = '';

  /** @param {import('./view.js').View} view @param {boolean} [day] */
  constructor(view, day) {
    this.view = view;
    this.day = day;
  }

  async refresh() {
    const after = this.#after;
    const period = this.day && '1d';
    /** @type {Reports<HistoryReport>} */
    const { nodes, missing } = await this.view.get('v1/admin/history', { nodes: 'all', period, after });
    const [step, length] = this.day ? [60, 1440] : [2, 300];
    const ends = nodes.flatMap(({ node, times, series }) => {
      const samples = this.nodes.get(node) ?? new Map();
      times.forEach((time, i) => samples.set(time, Object.fromEntries(series.map((s) => [s.name, s.values[i]]))));
      this.nodes.set(node, samples);
      for (const time of [...samples.keys()].sort((a, b) => b - a).slice(length + 30)) samples.delete(time);
      return samples.size ? Math.max(...samples.keys()) : [];
    });
    for (const { node } of missing) this.nodes.set(node, this.nodes.get(node) ?? new Map());
    const answered = nodes.map((n) => n.node).sort().join();
    this.nodes = new Map([...this.nodes].filter(([name]) => [...nodes, ...missing].some((n) => n.node === name))
      .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true })));
    // Sums end at the time that all nodes have reached, unless one is far behind.
    const end = ends.length ? Math.max(Math.min(...ends), Math.max(...ends) - 2 * step) : Date.now() / 1000;
    // The first values of a new server should not be squeezed into a corner.
    const start = Math.min(...[...this.nodes.values()].flatMap((samples) => [...samples.keys()]));
    const shown = Math.min(length, Math.max(30, (end - start) / step + 1));
    this.times = Array.from({ length: shown }, (_, i) => end - (shown - 1 - i) * step);
    // A node that is back may have values from before `after`.
    this.#after = ends.length && (!after || this.#answered === answered) ? Math.min(...ends) : undefined;
    this.#answered = answered;
    this.missing = missing;
  }

  /** The newest values of a node, unless it is missing. @param {string} node @returns {Sample} */
  last(node) {
    const samples = this.missing.some((m) => m.node === node) ? undefined : this.nodes.get(node);
    return samples?.get(Math.max(...samples.keys())) ?? {};
  }

  /**
   * The lag of a node. A node that does not answer has no figure, or one that is too low, so the leader's is used.
   * @param {string} node
   */
  lag(node) {
    const leaders = this.values([...this.nodes.keys()], `lag:${node}`, true);
    return this.values([node], 'lag').map((own, i) => leaders[i] ?? own);
  }

  /** The sum or maximum of series over nodes. @param {string[]} nodes @param {string} names @param {boolean} [max] */
  values(nodes, names, max) {
    const series = names.split(' ');
    return this.times.map((time) => {
      const known = nodes.flatMap((node) => series.flatMap((name) => this.nodes.get(node)?.get(time)?.[name] ?? []));
      return known.length ? known.reduce((a, b) => (max ? Math.max(a, b) : a + b)) : null;
    });
  }
}
