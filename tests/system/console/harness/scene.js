// A cluster with shards as the routes would show it, for states that a real one reaches only slowly.

const GIB = 2 ** 30;

const bound = (key) => (key === undefined ? null : { key });
const load = (reads) => ({ reads, writes: 0, readBytes: 0, writtenBytes: 0 });

/** Tests change `status` and `window`, and the page shows that with its next refresh. */
export class Scene {
  /** The changes that the page has sent, such as `POST split?shard=2`. */
  changes = [];

  /** What doctor finds. */
  findings = [];

  /** Shard 1 is on n1 to n3, shard 2 on n2 to n4, and so on. The first of them leads. */
  constructor(nodeCount, boundaries) {
    const ids = Array.from({ length: nodeCount }, (_, i) => `n${i + 1}`);
    const shards = [undefined, ...boundaries].map((start, i) => {
      const sizeBytes = (1 + i * 7 % 11) * GIB;
      const replicas = [0, 1, 2].map((n) =>
        ({ node: ids[(i + n) % nodeCount], state: n ? 'follower' : 'leader', sizeBytes, lag: 0, trouble: null }));
      return {
        id: i + 1, start: bound(start), end: bound(boundaries[i]), leader: replicas[0].node, sizeBytes, replicas,
      };
    });
    const nodes = ids.map((id, i) => ({
      id, answers: true, replicas: shards.filter((shard) => shard.replicas.some(({ node }) => node === id)).length,
      replicaLimit: 64, roomBytes: (120 + 13 * (i % 5)) * GIB, diskBytes: 200 * GIB, zone: `zone-${'abc'[i % 3]}`,
      draining: false, silentSeconds: 0,
    }));
    const balancer = { paused: false, splitBytes: 16 * GIB, replaceAfterSeconds: 600, obstacles: [] };
    this.status = { replicas: 3, shards, kept: [], jobs: [], nodes, balancer };
    this.setLoad(shards.map(({ id }) => 40 + id * 37 % 90));
  }

  /** Sets the requests a second of each shard, and the key that halves them. */
  setLoad(rates, middle = null) {
    const total = 10 * rates.reduce((a, b) => a + b);
    this.window = {
      ...load(total), coveredMillis: 10_000, keys: [], spanning: load(total / 25),
      shards: rates.map((rate, i) => ({ id: i + 1, ...load(10 * rate), middle })),
    };
  }

  silence(id) {
    Object.assign(this.status.nodes.find((node) => node.id === id), { answers: false, silentSeconds: 180 });
    for (const shard of this.status.shards) {
      for (const replica of shard.replicas) if (replica.node === id) replica.state = 'silent';
      const running = shard.replicas.filter(({ state }) => state !== 'silent');
      shard.leader = running.length > 1 ? running[0].node : null;
      running[0].state = shard.leader ? 'leader' : 'behind';
    }
  }

  /** Adds a move that has copied a quarter, unless `fields` say otherwise. */
  addJob(fields) {
    const job = {
      number: this.status.jobs.length + 1, kind: 'move', step: 'fetch', at: null, from: null, to: null, note: null,
      started: new Date(Date.now() - 200_000).toISOString(), doneBytes: GIB, totalBytes: 4 * GIB, rule: null, ...fields,
    };
    this.status.jobs.push(job);
    return job;
  }

  /** Answers the routes of shards in a tab, and opens a view. */
  async show(page, view = '#/shards') {
    await page.route(/v1\/shards/, (route) => {
      const method = route.request().method();
      if (method === 'GET') return route.fulfill({ json: this.status });
      this.changes.push(`${method} ${/v1\/shards\/(.*)&timeout=/.exec(route.request().url())[1]}`);
      return route.fulfill({ json: { number: 99 } });
    });
    await page.route(/admin\/findings/, (route) =>
      route.fulfill({ json: { findings: this.findings, nodes: [], missing: [] } }));
    await page.route(/admin\/top/, (route) =>
      route.fulfill({ json: { missing: [], nodes: [{ node: 'n1', windows: [this.window] }] } }));
    await page.evaluate((address) => (location.hash = address), view);
    return page;
  }
}
