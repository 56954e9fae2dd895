// BullMQ and a counter work on Redis, while the import, its connection and Varve's leader are each killed once.
const assert = require('node:assert/strict');
const {spawn} = require('node:child_process');
const {once} = require('node:events');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');

const {NODES, REDIS_PORT, VARVE} = process.env;
const PATIENCE_MILLIS = 240_000;
const SESSION_SECONDS = 3600;
const JOBS_BETWEEN_FAULTS = 20;

const source = `redis://127.0.0.1:${REDIS_PORT}`;
const at = (port) => ({host: '127.0.0.1', port: Number(port)});
const old = new Redis(at(REDIS_PORT));
const children = [];
let nodes = JSON.parse(NODES);

// How often each job has run. Jobs are numbered from 1, and the counter grows once for each.
const runs = new Map();
let jobs = 0;
let producing = true;

async function until(what, condition) {
    for (const end = Date.now() + PATIENCE_MILLIS; Date.now() < end; await sleep(100)) {
        const result = await condition();
        if (result) {
            return result;
        }
    }
    throw new Error(`not in time: ${what}`);
}

function start(...words) {
    const child = spawn(VARVE, [...words, '--url', nodes.map(({url}) => url).join()],
        {stdio: ['ignore', 'inherit', 'pipe']});
    child.said = '';
    child.stderr.on('data', (text) => {
        child.said += text;
        process.stderr.write(text);
    });
    child.ended = once(child, 'close').then(([code]) => code);
    children.push(child);
    return child;
}

async function varve(...words) {
    assert.equal(await start(...words).ended, 0, words.join(' '));
}

// Exits with 0 only if all keys, types, values and deadlines are equal. A slow machine delays reads and writes.
const verify = () => varve('import', source, '--all-databases', '--verify', '--tolerance', '1m');

function startWorker(port, millis) {
    return new Worker('numbers', async (job) => {
        runs.set(job.data.number, (runs.get(job.data.number) ?? 0) + 1);
        await sleep(millis);
    }, {connection: at(port)}).on('error', (error) => console.log(error.message));
}

async function produce() {
    const queue = new Queue('numbers', {connection: at(REDIS_PORT)});
    while (producing) {
        const number = jobs + 1;
        const kind = [{}, {priority: 1 + number % 5}, {delay: 500}][number % 3];
        await queue.add('count', {number}, {...kind, removeOnComplete: number % 2 === 0});
        await old.multi().incr('counter').set(`session:${number}`, 'x', 'EX', SESSION_SECONDS).exec();
        jobs = number;
        await sleep(100);
    }
    await queue.close();
}

async function awaitMoreJobs(following) {
    const wanted = jobs + JOBS_BETWEEN_FAULTS;
    await until(`Varve has job ${wanted}`, async () => {
        assert.equal(following.exitCode, null, 'the import runs');
        const answer = await fetch(`${nodes[0].url}/v1/key?key=counter`);
        return Number(await answer.text()) >= wanted;
    });
}

async function findLeader() {
    const leader = (await fetch(`${nodes[0].url}/livez`)).headers.get('Varve-Leader');
    return nodes.find(({name}) => leader?.startsWith(`${name}=`));
}

async function followThroughFaults() {
    const follow = () => start('import', source, '--all-databases', '--follow', '--wait', '4m');
    let following = follow();
    await until('the copy is complete', () => following.said.includes('Copied') || following.exitCode !== null);
    await awaitMoreJobs(following);

    following.kill('SIGKILL');
    await following.ended;
    const leader = await until('a node leads', findLeader);
    nodes = [leader, ...nodes.filter((node) => node !== leader)]; // The import tries this node first.
    following = follow();
    await awaitMoreJobs(following);

    assert.equal(await old.client('KILL', 'TYPE', 'replica'), 1);
    await awaitMoreJobs(following);

    process.kill(leader.pid, 'SIGKILL');
    nodes = nodes.slice(1);
    await awaitMoreJobs(following);
    assert.match(await old.info('stats'), /sync_full:1\r/, 'every restart has continued at its position');
    return following;
}

async function main() {
    await old.config('SET', 'repl-backlog-size', '64mb', 'repl-diskless-sync-delay', '0');
    const produced = produce();
    const slowWorker = startWorker(REDIS_PORT, 300);
    await until('the worker works', () => runs.size > 2);
    const following = await followThroughFaults();

    producing = false;
    await produced;
    await slowWorker.close();
    const waiting = jobs - runs.size;
    assert.ok(waiting > 0, 'jobs wait at the switch');
    const moved = new Redis(at(nodes[0].port));
    following.kill('SIGTERM');
    assert.equal(await following.ended, 0);
    await verify();

    const worker = startWorker(nodes[0].port, 0);
    await until('all jobs are done', () => runs.size === jobs);
    await worker.close();
    assert.deepEqual([...runs].filter(([, count]) => count > 1), []);
    assert.equal(await moved.get('counter'), String(jobs));

    await old.flushall();
    await varve('export', source);
    await verify();
    assert.equal(await old.get('counter'), String(jobs));
    console.log(`${jobs} jobs have run once each, ${waiting} of them on Varve.`);
}

process.on('exit', () => children.forEach((child) => child.kill('SIGKILL')));
main().then(() => process.exit(0), (error) => {
    console.error(error.stack);
    process.exit(1);
});
