// BullMQ empties large queues; see `grown`.
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');
const {address, expect, report, say} = require('./scenario.cjs');

const size = Number(process.argv.at(-1));
const settings = {connection: address};
const redis = new Redis(address);

async function filled(name, count) {
    const queue = new Queue(name, settings).on('error', report);
    for (let first = 0; first < count; first += 1000) {
        const jobs = Array.from(
            {length: Math.min(1000, count - first)},
            (_, i) => ({name: 'mail', data: {to: `user${first + i}@example.com`}}));
        await queue.addBulk(jobs);
    }
    expect(`the waiting jobs of ${name}`, await queue.getWaitingCount(), count);
    return queue;
}

async function complete(queue) {
    const worker = new Worker(queue.name, async () => 'sent', {...settings, concurrency: 100}).on('error', report);
    let left = size;
    await new Promise((resolve) => worker.on('completed', () => --left === 0 && resolve()));
    await worker.close();
    expect('the completed jobs', await queue.getCompletedCount(), size);
}

async function countKeys(match) {
    const keys = new Set();
    for await (const page of redis.scanStream({match, count: 1000})) {
        page.forEach((key) => keys.add(key));
    }
    return keys.size;
}

/** Runs a step that must leave no job in the queue, and returns its result. */
async function empties(what, queue, step) {
    const begun = performance.now();
    const result = await step();
    say('took', (performance.now() - begun) / 1000, what);
    const counts = Object.values(await queue.getJobCounts());
    expect(`the jobs after ${what}`, counts.reduce((sum, count) => sum + count), 0);
    expect(`the keys of jobs after ${what}`, await countKeys(`bull:${queue.name}:[0-9]*`), 0);
    return result;
}

async function main() {
    const other = await filled('other', 10);

    const drained = await filled('drained', size);
    await empties('drain()', drained, () => drained.drain());

    const waiting = await filled('waiting', size);
    const removed = await empties('clean() of waiting jobs', waiting, () => waiting.clean(0, 0, 'wait'));
    expect('the removed waiting jobs', new Set(removed).size, size);

    const completed = await filled('completed', size);
    await complete(completed);
    const cleaned = await empties('clean() of completed jobs', completed, () => completed.clean(0, 0));
    expect('the removed completed jobs', new Set(cleaned).size, size);

    const obliterated = await filled('obliterated', size);
    await empties('obliterate()', obliterated, () => obliterated.obliterate());
    expect('the keys after obliterate()', await countKeys('bull:obliterated:*'), 0);

    expect('the jobs of another queue', (await other.getWaiting()).filter((job) => job.data.to).length, 10);
    say('end');
}

main().catch(console.error).finally(() => process.exit());
