// The data, users and load of a small web shop, so that pages show what they would show in use.
import http from 'node:http';
import https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { escaped, httpRequest } from './clients.js';

/** A linear congruential generator, so that each run has the same data. */
let seed = 1;
const random = () => (seed = seed * 48271 % 2147483647) / 2147483647;
const below = (n) => Math.floor(random() * n);
const oneOf = (list) => list[below(list.length)];
const hex = (digits) => Array.from({ length: digits }, () => below(16).toString(16)).join('');

const CITIES = ['Uppsala', 'Turku', 'Tartu', 'Bergen', 'Aarhus', 'Gdańsk', 'Lübeck'];
const GOODS = ['Wool blanket', 'Enamel mug', 'Birch tray', 'Linen apron', 'Cast iron pan', 'Storm lantern'];
const NAMES = ['Astrid Berg', 'Mikko Laine', 'Liis Tamm', 'Jonas Holm', 'Zofia Nowak', 'Freja Lund'];

const product = (n) => JSON.stringify({
  sku: `P-${n}`, name: oneOf(GOODS), price: { amount: 990 + 500 * below(20), currency: 'EUR' }, stock: below(400),
  tags: ['home', oneOf(['new', 'sale', 'classic'])], available: true,
});
const order = () => JSON.stringify({
  customer: 1000 + below(9000), status: oneOf(['paid', 'packed', 'shipped']), city: oneOf(CITIES),
  items: Array.from({ length: 1 + below(6) }, () => ({ sku: `P-${1000 + below(200)}`, count: 1 + below(3) })),
});
const session = () => JSON.stringify({ customer: 1000 + below(9000), token: hex(32) });

/** A key that exists at every scale, and has JSON. */
export const PRODUCT = 'catalog/products/P-1003';

function* entries(scale) {
  yield ['config/checkout.json', '{"currency":"EUR","freeShippingFrom":5000,"providers":["card","invoice"]}'];
  yield ['config/feature-flags', 'new-search=on\ngift-cards=off\n'];
  yield ['maintenance', 'off'];
  for (const name of ['home', 'kitchen', 'outdoor']) yield [`catalog/categories/${name}`, `{"title":"${name}"}`];
  for (let n = 0; n < 12 * scale; n++) yield [`catalog/products/P-${1000 + n}`, product(1000 + n)];
  for (let n = 0; n < 90 * scale; n++) {
    yield [`customers/${1000 + n}`, JSON.stringify({ name: oneOf(NAMES), city: oneOf(CITIES), password: hex(64) })];
  }
  for (let n = 0; n < 300 * scale; n++) yield [`orders/${2024 + below(3)}/${100000 + n}`, order()];
  for (let n = 0; n < 40 * scale; n++) yield [`sessions/${hex(16)}`, session()];
}

/** Stores about 450 keys for each unit of `scale`, creates the users, and returns their secrets by name. */
export async function fillShop(server, scale) {
  await server.putAll(entries(scale));
  for (let n = 0; n < 2 * scale; n++) {
    await server.put(`thumbnails/P-${1000 + n}`, Uint8Array.from({ length: 8000 + below(20000) }, () => below(256)));
  }
  await server.put('locks/nightly-export', 'worker-2', { ttl: '45m' });
  await server.redisAll([
    ['HSET', 'carts/1042', 'P-1003', 2, 'P-1007', 1, 'P-1011', 4],
    ['ZADD', 'bestsellers', ...GOODS.flatMap((name) => [below(900), name])],
    ...NAMES.map((name) => ['XADD', 'signups', '*', 'name', name, 'city', oneOf(CITIES)]),
    ['XGROUP', 'CREATE', 'signups', 'mailer', '0'],
    ['XREADGROUP', 'GROUP', 'mailer', 'worker-1', 'COUNT', 2, 'STREAMS', 'signups', '>'],
    ['RPUSH', 'queues/mail', ...NAMES.map((name) => `{"template":"receipt","to":"${name}"}`)],
  ]);
  const secrets = {
    storefront: await server.addUser('storefront', [{ read: 'catalog/' }, { read: 'config/' }, { write: 'sessions/' }]),
    checkout: await server.addUser('checkout', [{ write: 'orders/' }, { read: 'customers/' }]),
    prometheus: await server.addUser('prometheus', [{ monitor: true }]),
  };
  await server.call('POST', '/v1/users/checkout/secrets?expires=90d');
  return secrets;
}

/** Reports what an archiver would after a month, with one gap. */
export async function reportBackups(server) {
  const ago = (hours) => new Date(Date.now() - hours * 3_600_000).toISOString();
  const periods = [{ from: ago(720), to: ago(310) }, { from: ago(270), to: ago(0) }];
  const backups = [720, 600, 480, 360, 270, 174, 78, 6]
    .map((hours, n) => ({ name: `backup-${n}`, time: ago(hours), sizeBytes: 12_000_000, spoiled: false }));
  const repository = { location: 's3://shop-backups/varve', host: 's3.example.com' };
  const drill = { time: ago(30), durationMillis: 81_000, moment: ago(30.1) };
  const intervalMillis = 1_800_000; // With the usual interval, this one report would be outdated after five minutes.
  await server.call('PUT', '/v1/backup/status', {
    body: {
      repository, backup: ago(6), archive: ago(0), verified: ago(30), periods, backups, drill, intervalMillis,
      archiver: { version: '0.6.0', level: 9 },
    },
  });
}

/** Starts clients that send about a thousand requests a second, and returns a function that stops them. */
export function startLoad(server, secrets) {
  const agent = new (server.ca ? https : http).Agent({ keepAlive: true });
  const popular = () => Math.floor(1200 * random() ** 6);
  const key = (name) => `/v1/key?key=${escaped(name)}`;
  let orders = 200000;
  const kinds = [
    [6, 'storefront', () => ['GET', key(`catalog/products/P-${1000 + popular()}`)]],
    [2, 'storefront', () => ['GET', key('config/feature-flags')]],
    [2, 'storefront', () => ['PUT', `${key(`sessions/${hex(16)}`)}&ttl=30m`, session()]],
    [1, 'checkout', () => ['GET', key(`customers/${1000 + popular()}`)]],
    [1, 'checkout', () => ['PUT', key(`orders/2026/${orders++}`), order()]],
  ];
  let running = true;

  async function client([, user, next], n) {
    const options = { secret: secrets[user], ca: server.ca, agent };
    const localAddress = `127.0.0.${user === 'checkout' ? 31 : 21 + n % 3}`;
    while (running) {
      const [method, path, body] = next();
      const { url } = server.nodes[n % server.nodes.length];
      await httpRequest(url + path, { ...options, localAddress, method, body }).catch(() => {});
      await sleep(12 + 3 * Math.sin(Date.now() / 23_000) + 2 * Math.sin(Date.now() / 7_000));
    }
  }

  const clients = kinds.flatMap((kind) => Array(kind[0]).fill(kind)).map(client);
  return async () => {
    running = false;
    await Promise.all(clients);
    agent.destroy();
  };
}

/** Makes a slow request: its client pauses in the middle of the body. */
export function putSlowly(server, key, pauseMs, { url } = server) {
  return new Promise((resolve, reject) => {
    const headers = { 'Content-Length': 4000, Expect: '100-continue', Authorization: `Bearer ${server.secret}` };
    const options = { method: 'PUT', headers, ca: server.ca, agent: false };
    const request = (server.ca ? https : http).request(`${url}/v1/key?key=${escaped(key)}`, options);
    request.on('continue', () => setTimeout(() => request.end(Buffer.alloc(4000)), pauseMs));
    request.on('response', (answer) => answer.resume().on('end', resolve));
    request.on('error', reject);
  });
}
