// A single open server, and a cluster of three nodes with users and TLS. Both have the same methods for data.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { HOST, escaped, httpRequest, redisCommands } from './clients.js';
import { Node, VARVE } from './node.js';
import { scratch } from './setup.js';
import { eventually } from './waiting.js';

const execute = promisify(execFile);

/** The name of the cluster's administrator. */
export const ADMIN = 'ann';

class Server {
  nodes = [];
  /** The secret of the administrator; undefined on a single server, where `anonymous` has all rights. */
  secret;
  /** The certificate that signed those of the nodes, and its file; undefined without TLS. */
  ca;
  caFile;

  /** The address of the first node that runs. */
  get url() {
    return this.#running().url;
  }

  #running() {
    return this.nodes.find((node) => node.running) ?? this.nodes[0];
  }

  /** Sends a request as the administrator, and returns `{status, headers, bytes, text, json()}` for any status. */
  request(method, path, { node = this.#running(), ...options } = {}) {
    return httpRequest(node.url + path, { method, secret: this.secret, ca: this.ca, ...options });
  }

  /** Like `request`, but repeats it while the cluster has no leader, and throws unless the status is 2xx. */
  async call(method, path, options) {
    const answer = await eventually(async () => {
      const attempt = await this.request(method, path, options);
      assert.ok(attempt.status < 500, `${method} ${path}: ${attempt.text}`);
      return attempt;
    });
    assert.ok(answer.status < 300, `${method} ${path}: ${answer.text}`);
    return answer;
  }

  async json(path, options) {
    return (await this.call('GET', path, options)).json();
  }

  /** Keys and values are text or bytes. */
  put(key, value, { ttl } = {}) {
    return this.call('PUT', `/v1/key?key=${escaped(key)}${ttl ? `&ttl=${ttl}` : ''}`, { body: value });
  }

  /** Stores an object, or pairs of key and value, in batches. */
  async putAll(entries) {
    const base64 = (data) => Buffer.from(data).toString('base64');
    let batch = [];
    const send = () => this.call('POST', '/v1/batch', { body: { do: batch } });
    for (const [key, value] of entries[Symbol.iterator] ? entries : Object.entries(entries)) {
      if (batch.push({ put: { key64: base64(key), value64: base64(value) } }) === 5000) {
        await send();
        batch = [];
      }
    }
    if (batch.length > 0) await send();
  }

  /** Returns the bytes of a value, or null if there is no such key. */
  get(key) {
    return eventually(async () => {
      const answer = await this.request('GET', `/v1/key?key=${escaped(key)}`);
      assert.ok(answer.status < 500, answer.text);
      return answer;
    }).then((answer) => {
      assert.ok([200, 404].includes(answer.status), answer.text);
      return answer.status === 200 ? answer.bytes : null;
    });
  }

  /** Sends one Redis command, and returns its reply. */
  async redis(...command) {
    return (await this.redisAll([command]))[0];
  }

  redisAll(commands, { node = this.#running(), secret = this.secret } = {}) {
    return redisCommands(node.respPort, commands, { secret, ca: this.ca });
  }

  /** Creates a user with rights such as `[{read: 'app/'}]`, and returns a secret that all nodes know. */
  async addUser(name, rights) {
    await this.call('PUT', `/v1/users/${name}`, { body: { rights } });
    const { secret } = (await this.call('POST', `/v1/users/${name}/secrets`)).json();
    for (const node of this.nodes.filter((each) => each.running)) {
      await eventually(async () => (await this.request('GET', '/v1/whoami', { node, secret })).status === 200);
    }
    return secret;
  }

  /** Replaces the rights of a user, also those of the last administrator. */
  setRights(name, rights, options) {
    return this.call('PUT', `/v1/users/${name}?force=true`, { body: { rights }, ...options });
  }

  /** Returns the node that leads now. */
  leader() {
    return eventually(async () => {
      const { leader } = await this.json('/v1/cluster');
      return this.nodes.find((node) => node.id === leader && node.running) ?? false;
    });
  }

  /** Starts the nodes that do not run, and returns when all are ready. */
  async ready() {
    await Promise.all(this.nodes.map(async (node) => {
      if (node.running) node.signal('SIGCONT');
      else await node.start();
    }));
    for (const node of this.nodes) await this.call('GET', '/readyz', { node });
  }

  /** Removes the keys, repositories and users that an earlier test has left. */
  async reset() {
    await this.ready();
    await this.call('DELETE', '/v1/keys?all=true');
    for (const { name } of (await this.json('/v1/backup/status')).repositories) {
      await this.call('DELETE', `/v1/backup/status?repository=${escaped(name)}`);
    }
    for (const { name } of (await this.json('/v1/users')).users) {
      if (name === 'anonymous' || (this.secret && name === ADMIN)) continue;
      await eventually(async () => [204, 404].includes((await this.request('DELETE', `/v1/users/${name}`)).status));
    }
  }

  async stop() {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }
}

/** Starts a server without TLS, on which no request needs a secret. */
export async function startServer(options = []) {
  const server = new Server();
  server.nodes.push(Object.assign(await Node.create('node1', 'http'), { options }));
  await server.ready();
  return server;
}

class Cluster extends Server {
  #files = mkdtempSync(join(scratch, 'cluster-'));
  #options;
  #founders;

  async found(options, ids) {
    this.#options = options;
    await this.#certificate('ca', '/CN=varve authority');
    this.caFile = join(this.#files, 'ca.crt');
    this.ca = readFileSync(this.caFile);
    this.secret = (await execute(VARVE, ['secret'])).stdout.trim();
    writeFileSync(join(this.#files, 'first-admin'), `${ADMIN}:${this.secret}\n`, { mode: 0o600 });
    for (const id of ids) this.nodes.push(await Node.create(id, 'https'));
    this.#founders = [...this.nodes];
    for (const node of this.nodes) await this.#configure(node, '--bootstrap');
    await this.ready();
  }

  #certificate(name, subject, ...options) {
    return execute('openssl', [
      'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '365',
      '-subj', subject, '-keyout', `${name}.key`, '-out', `${name}.crt`, ...options,
    ], { cwd: this.#files });
  }

  async #configure(node, ...options) {
    await this.#certificate(node.id, `/CN=${node.id}`, '-CA', 'ca.crt', '-CAkey', 'ca.key',
      '-addext', `subjectAltName=DNS:${node.id},IP:${HOST}`, '-addext', 'basicConstraints=CA:FALSE');
    const [certificate, key] = ['crt', 'key'].map((extension) => join(this.#files, `${node.id}.${extension}`));
    node.options = [
      '--raft', `${HOST}:${node.raftPort}`,
      '--peers', this.#founders.map(({ id, raftPort }) => `${id}=${HOST}:${raftPort}`).join(','),
      '--tls-cert', certificate, '--tls-key', key,
      '--raft-tls-cert', certificate, '--raft-tls-key', key, '--raft-tls-ca', this.caFile,
      '--first-admin-file', join(this.#files, 'first-admin'), ...this.#options, ...options,
    ];
  }

  /** Starts a further node, which waits until it is added. The next `reset` removes it. */
  async startNode(id) {
    const node = await Node.create(id, 'https');
    await this.#configure(node);
    this.nodes.push(node);
    await node.start();
    return node;
  }

  /** Also waits until every node sees a leader and all founders as voters. */
  async ready() {
    const further = this.nodes.splice(this.#founders.length);
    await super.ready();
    await eventually(() => Promise.all(this.nodes.map(async (node) => {
      const { leader, members } = await this.json('/v1/cluster', { node });
      const well = members.filter((member) => member.voter && member.reachable).map((member) => member.id);
      assert.ok(leader && this.#founders.every(({ id }) => well.includes(id)), JSON.stringify(members));
    })));
    this.nodes.push(...further);
  }

  async reset() {
    await this.ready();
    for (const node of this.nodes.splice(this.#founders.length)) {
      await eventually(async () => (await this.request('DELETE', `/v1/cluster/members?id=${node.id}`)).status < 500);
      await node.kill();
    }
    await super.reset();
  }
}

/** Starts three nodes n1, n2 and n3 with TLS, on which every request needs a secret. */
export async function startCluster(options = [], ids = ['n1', 'n2', 'n3']) {
  const cluster = new Cluster();
  await cluster.found(options, ids);
  return cluster;
}

/** Starts four such nodes, and begins to enable shards. */
export async function startShardedCluster() {
  const cluster = await startCluster([], ['n1', 'n2', 'n3', 'n4']);
  await cluster.call('POST', '/v1/shards/enable?confirm=true');
  return cluster;
}
