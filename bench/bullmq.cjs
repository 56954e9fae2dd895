// For bench/redis: node bullmq.cjs PORT JOBS. Adds empty jobs and works on them, 64 at a time.
// Prints the jobs a second, and p50 and p99 of the time from adding a job to its end, in a line of CSV.
const {Queue, Worker} = require('bullmq');

const [port, jobs] = process.argv.slice(2).map(Number);
const connection = {host: '127.0.0.1', port};
const AT_ONCE = 64;

async function main() {
    const queue = new Queue('empty', {connection});
    const worker = new Worker('empty', async () => {}, {connection, concurrency: AT_ONCE});
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    const waiting = new Map();
    worker.on('completed', (job) => waiting.get(job.data)());
    const millis = [];
    const begin = performance.now();
    await Promise.all(Array.from({length: AT_ONCE}, async (_, client) => {
        while (millis.length < jobs) {
            const added = performance.now();
            const done = new Promise((resolve) => waiting.set(client + 1, resolve));
            await Promise.all([queue.add('job', client + 1, {removeOnComplete: true}), done]);
            millis.push(performance.now() - added);
        }
    }));
    const rate = 1000 * millis.length / (performance.now() - begin);
    millis.sort((a, b) => a - b);
    const at = (share) => millis[Math.max(0, Math.ceil(share * millis.length) - 1)]; // By nearest rank.
    console.log(['BullMQ', rate, 0, at(0), at(0.5), at(0.99), at(0.999), at(1)].map((each) => `"${each}"`).join(','));
    await Promise.all([worker.close(), queue.close()]);
}

main();
