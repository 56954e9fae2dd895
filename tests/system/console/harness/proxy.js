// A reverse proxy in front of a server.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { HOST } from './clients.js';
import { freePort } from './node.js';
import { scratch } from './setup.js';

async function selfSigned() {
  const directory = mkdtempSync(join(scratch, 'proxy-'));
  const [keyFile, caFile] = ['key', 'crt'].map((extension) => join(directory, `proxy.${extension}`));
  await promisify(execFile)('openssl', [
    'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2',
    '-subj', '/CN=proxy', '-addext', `subjectAltName=IP:${HOST}`, '-keyout', keyFile, '-out', caFile]);
  return { key: readFileSync(keyFile), cert: readFileSync(caFile), caFile };
}

/**
 * Forwards to the first node of a server, and answers 502 while that node is down. Like nginx's `proxy_pass`, it
 * removes `prefix` from the path, and replaces `Host` unless `keepHost` is set. `caFile` is its own certificate.
 */
export async function startProxy(server, { prefix = '', tls = false, keepHost = false } = {}) {
  const target = server.nodes[0].url;
  function forward(request, answer) {
    if (!request.url.startsWith(`${prefix}/`)) return answer.writeHead(404).end();
    const headers = { ...request.headers, ...(!keepHost && { host: new URL(target).host }) };
    const forwarded = (server.ca ? https : http).request(target + request.url.slice(prefix.length),
      { method: request.method, headers, ca: server.ca, servername: '', agent: false });
    forwarded.on('response', (reply) => {
      answer.writeHead(reply.statusCode, reply.headers).flushHeaders();
      reply.on('error', () => answer.destroy()).pipe(answer);
    });
    forwarded.on('error', () => (answer.headersSent ? answer.destroy() : answer.writeHead(502).end('Bad Gateway')));
    answer.on('close', () => forwarded.destroy());
    request.pipe(forwarded);
  }
  const { caFile, ...certificate } = tls ? await selfSigned() : {};
  const proxy = tls ? https.createServer(certificate, forward) : http.createServer(forward);
  await once(proxy.listen(await freePort(), HOST), 'listening');
  return {
    caFile,
    url: (host) => `${tls ? 'https' : 'http'}://${host}:${proxy.address().port}${prefix}`,
    stop() {
      proxy.close();
      proxy.closeAllConnections();
    },
  };
}
