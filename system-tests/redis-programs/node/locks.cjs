// redlock: two clients ask for each lock at once.
const Redis = require('ioredis');
const Redlock = require('redlock');
const {address, eachNumber, expect, report, say} = require('./scenario.cjs');

const lockers = [1, 2].map(() => new Redlock([new Redis(address).on('error', report)], {retryCount: 0}));

eachNumber(async (number) => {
    const name = `locks:${number}`;
    const attempts = await Promise.allSettled(lockers.map((locker) => locker.lock(name, 100000)));
    const held = attempts.filter((attempt) => attempt.status === 'fulfilled');
    if (held.length === 0) {
        throw attempts[0].reason;
    }
    expect('the holders', held.length, 1);
    await (await held[0].value.extend(100000)).unlock();
    await (await lockers[number % 2].lock(name, 100000)).unlock();
    say('done', number);
});
