// Small clients of the two ports, with which tests prepare and check data.
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import tls from 'node:tls';
import { PATIENCE_MS } from './waiting.js';

export const HOST = '127.0.0.1';

/** Percent-encodes text or bytes, for a query. */
export const escaped = (data) => [...Buffer.from(data)]
  .map((byte) => (/[\w./~-]/.test(String.fromCharCode(byte))
    ? String.fromCharCode(byte)
    : `%${byte.toString(16).padStart(2, '0').toUpperCase()}`))
  .join('');

/** Sends one request. A body that is neither text nor bytes is sent as JSON. */
export function httpRequest(url, { method, body = '', headers, secret, ca, agent = false, localAddress }) {
  const bytes = Buffer.from(typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body));
  const all = { 'Content-Length': bytes.length, ...(secret && { Authorization: `Bearer ${secret}` }), ...headers };
  return new Promise((resolve, reject) => {
    const options = { method, headers: all, ca, agent, localAddress, timeout: PATIENCE_MS };
    const request = (ca ? https : http).request(url, options, (answer) => {
      answer.toArray().then((chunks) => {
        const content = Buffer.concat(chunks);
        resolve({
          status: answer.statusCode,
          headers: answer.headers,
          bytes: content,
          text: content.toString(),
          json: () => JSON.parse(content),
        });
      }, reject);
    });
    request.on('timeout', () => request.destroy(new Error(`${method} ${url} got no answer`)));
    request.on('error', reject);
    request.end(bytes);
  });
}

function encoded(command) {
  const parts = command.map((part) => Buffer.from(typeof part === 'number' ? String(part) : part));
  const strings = parts.flatMap((part) => [Buffer.from(`$${part.length}\r\n`), part, Buffer.from('\r\n')]);
  return Buffer.concat([Buffer.from(`*${parts.length}\r\n`), ...strings]);
}

function replies(bytes) {
  let at = 0;
  function next() {
    const end = bytes.indexOf('\r\n', at);
    const line = bytes.toString('utf8', at + 1, end);
    const type = String.fromCharCode(bytes[at]);
    at = end + 2;
    if (type === '-') throw new Error(line);
    if (type === '+') return line;
    const number = Number(line);
    if (type === ':') return number;
    if (number < 0) return null;
    if (type === '*') return Array.from({ length: number }, next);
    at += number + 2;
    return bytes.toString('utf8', end + 2, at - 2);
  }
  const all = [];
  while (at < bytes.length) all.push(next());
  return all;
}

/** Sends Redis commands on one connection, and returns their replies. An error reply is thrown. */
export async function redisCommands(port, commands, { secret, ca }) {
  const socket = ca ? tls.connect({ host: HOST, port, ca }) : net.connect(port, HOST);
  socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error('The Redis port did not answer')));
  socket.write(Buffer.concat([secret ? ['AUTH', secret] : ['PING'], ...commands, ['QUIT']].map(encoded)));
  return replies(Buffer.concat(await socket.toArray())).slice(1, -1);
}
