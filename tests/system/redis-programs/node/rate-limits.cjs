// rate-limiter-flexible: of five calls at once, at most three get through.
const Redis = require('ioredis');
const {RateLimiterRedis} = require('rate-limiter-flexible');
const {address, eachNumber, expect, report, say} = require('./scenario.cjs');

let connections = 0;
const storeClient = new Redis(address).on('error', report).on('ready', () => connections++);
const limiter = new RateLimiterRedis({storeClient, points: 3, duration: 1000});

eachNumber(async (number) => {
    await storeClient.ping();
    const before = connections;
    const calls = await Promise.allSettled([1, 2, 3, 4, 5].map(() => limiter.consume(number)));
    const failed = calls.find((call) => call.reason instanceof Error); // A call beyond the limit gets no Error.
    if (failed) {
        throw failed.reason;
    }
    const state = await limiter.get(number);
    await limiter.delete(number);
    if (connections !== before) {
        throw new Error('ioredis has sent its commands again, so they may count twice');
    }
    expect('the calls that get through', calls.filter((call) => call.status === 'fulfilled').length, 3);
    expect('the state', [state.consumedPoints, state.msBeforeNext > 800000], [5, true]);
    expect('the state after delete', await limiter.get(number), null);
    say('done', number);
});
