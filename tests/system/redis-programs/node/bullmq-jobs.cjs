// BullMQ, with priorities, a flow of parent and child, and events.
const {FlowProducer, Queue, QueueEvents, Worker} = require('bullmq');
const {address, eachNumber, expect, report, say, works} = require('./scenario.cjs');

const settings = {connection: address};

async function work(job) {
    if (job.data.number % 10 === 2 && job.attemptsMade === 0) {
        throw new Error('the first attempt fails');
    }
    await job.updateProgress(50);
    say('done', job.data.number);
    return 2 * job.data.number;
}

async function send() {
    const queue = new Queue('numbers', settings).on('error', report);
    const events = new QueueEvents('numbers', settings).on('error', report);
    const flows = new FlowProducer(settings).on('error', report);
    await events.waitUntilReady();
    await eachNumber(async (number) => {
        const opts = {attempts: 3, delay: number % 10 === 1 ? 200 : 0, priority: number % 3, removeOnComplete: 100};
        const job = {name: 'double', queueName: 'numbers', data: {number}, opts};
        if (number % 10 === 5) {
            await flows.add({...job, children: [{...job, data: {number: 0}}]});
        } else if (number === 3) {
            expect('the result', await (await queue.add(job.name, job.data, opts)).waitUntilFinished(events), 6);
            expect('the workers', (await queue.getWorkers()).length, 1);
            expect('the failed jobs', (await queue.getJobCounts()).failed, 0);
        } else {
            await queue.add(job.name, job.data, opts);
        }
    });
}

if (works) {
    new Worker('numbers', work, settings).on('error', report);
} else {
    send();
}
