// Bull, the predecessor of BullMQ.
const Queue = require('bull');
const {address, eachNumber, expect, report, say, works} = require('./scenario.cjs');

const queue = new Queue('old-numbers', {redis: address}).on('error', report);

if (works) {
    queue.process(async (job) => {
        if (job.data.number % 10 === 2 && job.attemptsMade === 0) {
            throw new Error('the first attempt fails');
        }
        say('done', job.data.number);
        return 2 * job.data.number;
    });
} else {
    eachNumber(async (number) => {
        const delay = number % 10 === 1 ? 200 : 0;
        const job = await queue.add({number}, {attempts: 3, delay, priority: number % 10 === 5 ? 1 : undefined});
        if (number === 3) {
            expect('the result', await job.finished(), 6);
            expect('the failed jobs', (await queue.getJobCounts()).failed, 0);
        }
    });
}
