// node-redis with its cache: reads are served from it, until another client changes their key.
const {BasicClientSideCache, createClient} = require('redis');
const {expect, ports, report, say, until} = require('./scenario.cjs');

const connect = (port, options) =>
    createClient({url: `redis://127.0.0.1:${port}`, ...options}).on('error', report).connect();

(async () => {
    const cache = new BasicClientSideCache();
    const reader = await connect(ports[0], {RESP: 3, clientSideCache: cache});
    const writer = await connect(ports.at(-1));

    await writer.set('cached:price', '0');
    await until('a read comes from the cache', async () =>
        await reader.get('cached:price') === '0' && cache.stats().hitCount > 0);
    for (let price = 1; price <= 20; price++) {
        await writer.set('cached:price', `${price}`);
        await writer.hSet('cached:item', 'price', price);
        await until(`the price is ${price}`, async () => await reader.get('cached:price') === `${price}`
            && await reader.hGet('cached:item', 'price') === `${price}`);
    }

    await writer.pExpire('cached:price', 50);
    await until('the key expires', async () => await reader.get('cached:price') === null);
    expect('the other key', await reader.hGet('cached:item', 'price'), '20');
    await writer.flushAll();
    await until('FLUSHALL empties the cache', async () => await reader.hGet('cached:item', 'price') === null);
    say('end');
    process.exit();
})();
