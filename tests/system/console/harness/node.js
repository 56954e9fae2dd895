// One process of the server.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { HOST } from './clients.js';
import { ROOT, scratch } from './setup.js';
import { eventually } from './waiting.js';

export const VARVE = process.env.VARVE ?? join(ROOT, 'varve');

/** The launcher may have to build first. */
const START_MS = 300_000;

let nextPort = Number(process.env.PORT ?? 19000);

/** Returns a port that is free now, and that this process has not used yet. */
export async function freePort() {
  for (;;) {
    const port = nextPort++;
    const probe = net.createServer().listen(port, HOST);
    try {
      await once(probe, 'listening');
    } catch (error) {
      if (error.code === 'EADDRINUSE') continue;
      throw error;
    }
    await once(probe.close(), 'close');
    return port;
  }
}

const processes = new Set();
process.prependListener('exit', () => processes.forEach((child) => child.kill('SIGKILL')));

export class Node {
  /** Options of `varve server` beyond name, directory and client addresses. */
  options = [];
  #child;

  static async create(id, scheme) {
    return Object.assign(new Node(), {
      id,
      directory: mkdtempSync(join(scratch, `${id}-`)),
      url: `${scheme}://${HOST}:${await freePort()}`,
      respPort: await freePort(),
      raftPort: await freePort(),
    });
  }

  get running() {
    return processes.has(this.#child);
  }

  get pid() {
    return this.#child.pid;
  }

  get log() {
    return readFileSync(join(this.directory, 'log'), 'utf8');
  }

  /** Starts the process, and returns when it listens. A node of a cluster is not ready yet then. */
  async start() {
    const log = openSync(join(this.directory, 'log'), 'a');
    const child = this.#child = spawn(VARVE, [
      'server', '--node-id', this.id, '--data', join(this.directory, 'data'),
      '--http', new URL(this.url).host, `--resp=${HOST}:${this.respPort}`, ...this.options,
    ], {
      stdio: ['ignore', log, log],
      // The warm-up takes three seconds of a processor at each start.
      env: { ...process.env, VARVE_JAVA_OPTS: `-Dvarve.warm-up=false ${process.env.VARVE_JAVA_OPTS ?? ''}` },
    });
    closeSync(log);
    processes.add(child);
    child.on('exit', () => processes.delete(child));
    await once(child, 'spawn');
    await eventually(() => !this.running || this.#listens(), START_MS);
    if (!this.running) throw new Error(`${this.id} did not start:\n${this.log}`);
  }

  async #listens() {
    const socket = net.connect(new URL(this.url).port, HOST);
    await once(socket, 'connect');
    socket.destroy();
  }

  /** Ends the process as `kill -9` does. */
  async kill() {
    if (!this.running) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }

  /** Sends a signal, such as SIGSTOP or SIGCONT. */
  signal(name) {
    this.#child.kill(name);
  }
}
