// redlock: two clients ask for each lock at once.
const Redis = require('ioredis');
const Redlock = require('redlock');
const {address, eachNumber, expect, report, say} = require('./scenario.cjs');

const clients = [1, 2].map(() => new Redis(address).on('error', report));
const lockers = clients.map((client) => new Redlock([client]));
// By default the loser of a race tries again for two seconds. These rivals report at once who has won.
const rivals = clients.map((client) => new Redlock([client], {retryCount: 0}));

eachNumber(async (number) => {
    const name = `locks:${number}`;
    const attempts = await Promise.allSettled(rivals.map((rival) => rival.lock(name, 100000)));
    const held = attempts.filter((attempt) => attempt.status === 'fulfilled');
    if (held.length === 0) {
        throw attempts[0].reason;
    }
    expect('the holders', held.length, 1);
    await (await held[0].value.extend(100000)).unlock();
    await (await rivals[number % 2].lock(name, 100000)).unlock();
    if (number % 5 === 0) {
        await (await (await lockers[number % 2].lock(name, 100000)).extend(100000)).unlock();
    }
    say('done', number);
});
