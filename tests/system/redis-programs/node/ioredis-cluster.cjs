// ioredis in cluster mode. If it gets the process of the leader, it kills that, and must find the next leader.
const {Cluster} = require('ioredis');
const {expect, ports, report, say, until} = require('./scenario.cjs');

const connect = () => new Cluster(ports.map((port) => ({host: '127.0.0.1', port}))).on('error', report);
const [client, subscriber] = [connect(), connect()];
const heard = new Set();

async function round(name) {
    await until('a write succeeds', () => client.set(`${name}:first`, 1).catch(report));
    const keys = Array.from({length: 50}, (_, i) => `${name}:${i}`);
    await Promise.all(keys.map((key) => client.set(key, key)));
    expect('the values', await Promise.all(keys.map((key) => client.get(key))), keys);
    const counter = `{${name}}:count`;
    expect('a pipeline', await client.pipeline().incr(counter).get(counter).exec(), [[null, 1], [null, '1']]);
    expect('a transaction', await client.multi().incr(counter).get(counter).exec(), [[null, 2], [null, '2']]);
    expect('a script', await client.eval('return redis.call("incr", KEYS[1])', 1, counter), 3);
    const found = await Promise.all(client.nodes('master').map((node) => node.keys(`${name}:*`)));
    expect('the keys of all masters', found.flat().length, keys.length + 1);
    await until('a message arrives', async () => await client.publish('news', name) >= 0 && heard.has(name));
}

(async () => {
    subscriber.on('message', (_, message) => heard.add(message));
    await subscriber.subscribe('news');
    await round('before');
    if (process.argv[2]) {
        process.kill(Number(process.argv[2]), 'SIGKILL');
        await round('after');
        expect('a value from before', await client.get('before:7'), 'before:7');
    }
    say('end');
    process.exit();
})();
