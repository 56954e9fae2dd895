// BullMQ works through FLUSHALL and its undo. The queue "own" has ids of its own; "counted" has those of BullMQ.
const assert = require('node:assert/strict');
const {execFile} = require('node:child_process');
const {readFileSync} = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');

const {APP_SECRET, FOLLOWER_URL, REDIS_PORT, REPOSITORY, VARVE, VARVE_SECRET, VARVE_TLS_CA} = process.env;
const OWN_JOBS = 450;
const COUNTED_JOBS = 100;
const CLASHING_JOBS = 30;
const PATIENCE_MILLIS = 240_000;

const address = {host: '127.0.0.1', port: Number(REDIS_PORT), tls: {ca: readFileSync(VARVE_TLS_CA)}};
const settings = {connection: {...address, username: 'app', password: APP_SECRET}};
const admin = new Redis({...address, username: 'ann', password: VARVE_SECRET});
const range = (count) => Array.from({length: count}, (_, index) => index + 1);

// How often each job of "own" has run.
const runs = new Map();
const emptyJobs = [];
let flushed = false;
let producing = true;
// Each write whose outcome is unknown may let one job run twice. A healthy cluster has none.
let unknownOutcomes = 0;

function report(error) {
    unknownOutcomes += error.message.startsWith('UNKNOWN') ? 1 : 0;
    console.log(error.message);
}

// Repeats a write that an election has failed, as an application would.
function repeated(write) {
    return until('a write succeeds', () => write().catch((error) => {
        if (!/^(UNKNOWN|LOADING|REFUSED) /.test(error.message)) {
            throw error;
        }
        report(error);
    }));
}

function varve(...words) {
    return new Promise((resolve) => {
        const env = {...process.env, VARVE_SECRET: APP_SECRET};
        execFile(VARVE, words, {env}, (error, out, err) => resolve({code: error ? error.code : 0, out, err}));
    });
}

async function until(what, condition) {
    for (const end = Date.now() + PATIENCE_MILLIS; Date.now() < end; await sleep(200)) {
        const result = await condition();
        if (result) {
            return result;
        }
    }
    throw new Error(`not in time: ${what}`);
}

// Workers are slow before the flush, so that jobs wait. They report the jobs that the flush takes from their hands.
function startWorker(name, work) {
    const paced = async (job) => {
        work(job);
        await sleep(flushed ? 0 : 1000);
    };
    new Worker(name, paced, {...settings, concurrency: 4}).on('error', report);
}

function runOwn(job) {
    if (job.data.id !== job.id) {
        emptyJobs.push(job.id);
    }
    runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
}

function ownJob(id, number) {
    const opts = {jobId: id, removeOnComplete: number % 2 === 0};
    const kind = [{}, {priority: 1 + number % 5}, {delay: 15_000}][number % 3];
    return {name: 'own', data: {id}, opts: {...opts, ...kind}};
}

// Returns the ids. A bulk would carry the text of a script with each job until a single job has loaded it.
async function addAll(queue, jobs) {
    const added = [];
    for (const {name, data, opts} of jobs.slice(0, 3)) {
        added.push(await repeated(() => queue.add(name, data, opts)));
    }
    for (let first = 3; first < jobs.length; first += 25) {
        added.push(...await repeated(() => queue.addBulk(jobs.slice(first, first + 25))));
    }
    return added.map((job) => job.id);
}

async function produce(queue) {
    const ids = [];
    while (producing) {
        const job = ownJob(`later-${ids.length}`, ids.length % 2 * 4);
        const survives = flushed;
        await addAll(queue, [job]);
        ids.push(survives ? job.data.id : null);
        await sleep(100);
    }
    return ids.filter((id) => id);
}

// Returns the jobs of "own" that waited at the moment of the flush.
async function flush() {
    const replies = await admin.multi()
        .lrange('bull:own:wait', 0, -1)
        .zrange('bull:own:prioritized', 0, -1)
        .zrange('bull:own:delayed', 0, -1)
        .flushall()
        .exec();
    flushed = true;
    assert.deepEqual(replies.at(-1), [null, 'OK']);
    const waiting = replies.slice(0, 3).map(([, ids]) => ids);
    console.log(`The flush has taken ${waiting.map((ids) => ids.length).join(' + ')} waiting jobs.`);
    assert.ok(waiting[0].length > 0 && waiting[1].length > 0, 'jobs waited');
    return waiting.flat();
}

async function findFlush() {
    const {out} = await varve('backup', 'log', REPOSITORY, '--deletes');
    return out.match(/([0-9a-f]{16}-\d+) +deleteRange/)?.[1];
}

// Returns the exit code, and the keys that the command names, by their state.
async function merge(queue, revision) {
    const {code, out, err} = await varve('restore', REPOSITORY, '--prefix', `bull:${queue}:`, '--merge', '--yes',
        '--to', `before:${revision}`, '--into', FOLLOWER_URL, '-o', 'json');
    assert.ok(out, err);
    const {keys = [], ...counts} = JSON.parse(out);
    console.log(`${queue}: exit code ${code}, ${JSON.stringify(counts)}`);
    const named = (state) => keys.filter((key) => key.state === state).map(({key}) => key);
    return {code, counts, named};
}

async function undoOwn(revision) {
    const {code, counts, named} = await merge('own', revision);
    assert.deepEqual(named('clashing'), []);
    // Two events get the same id if the flush falls between them within one millisecond.
    assert.deepEqual(named('lacking').filter((key) => key !== 'bull:own:events'), []);
    assert.equal(code, named('lacking').length);
    return counts;
}

// Only the jobs before the flush have the field "deid", so a mixed hash would show.
async function undoCounted(queue, revision, lostIds) {
    const {code, named} = await merge('counted', revision);
    assert.equal(code, 1);
    assert.ok(named('different').includes('bull:counted:id'));
    const taken = Number(await repeated(() => admin.get('bull:counted:id')));
    assert.ok(taken >= CLASHING_JOBS);
    await repeated(() => admin.incrby('bull:counted:id', 1_000_000));
    await addAll(queue, [{name: 'new', data: {age: 'new'}}]);
    for (const id of lostIds) {
        const key = `bull:counted:${id}`;
        const {name, data, deid} = await repeated(() => admin.hgetall(key));
        const age = Number(id) <= taken ? 'new' : 'old';
        assert.deepEqual(
            {key, name, age: JSON.parse(data).age, hasDeid: deid !== undefined, named: named('clashing').includes(key)},
            {key, name: age, age, hasDeid: age === 'old', named: age === 'new'});
    }
}

async function main() {
    const own = new Queue('own', settings).on('error', report);
    const counted = new Queue('counted', settings).on('error', report);
    const lostIds = await addAll(counted,
        range(COUNTED_JOBS).map((id) => ({name: 'old', data: {age: 'old'}, opts: {deduplication: {id: `d${id}`}}})));
    await addAll(own, range(OWN_JOBS).map((number) => ownJob(`first-${number}`, number)));
    startWorker('own', runOwn);
    startWorker('counted', () => {});
    const produced = produce(own);
    await until('the worker works', () => runs.size > 4);

    const waiting = await flush();
    await addAll(counted, range(CLASHING_JOBS).map(() => ({name: 'new', data: {age: 'new'}})));
    const revision = await until('the flush is archived', findFlush);
    assert.deepEqual(waiting.filter((id) => runs.has(id)), []);

    assert.ok((await undoOwn(revision)).merged > 0, 'keys existed again');
    await until('all jobs that waited are done', () => waiting.every((id) => runs.has(id)));
    assert.equal((await undoOwn(revision)).merged, 0);
    await undoCounted(counted, revision, lostIds);

    producing = false;
    const later = await produced;
    await until('all later jobs are done', () => later.every((id) => runs.has(id)));
    await until('the queue is empty', () => repeated(() => own.getJobCounts('wait', 'prioritized'))
        .then((counts) => counts.wait + counts.prioritized === 0));
    const doubled = [...waiting, ...later].filter((id) => runs.get(id) > 1);
    assert.ok(doubled.length <= unknownOutcomes, `these jobs ran twice: ${doubled}`);
    assert.deepEqual(emptyJobs, []);
    console.log(`${waiting.length} jobs that waited and ${later.length} later ones are done, ${doubled.length} twice.`);
}

main().then(() => process.exit(0), (error) => {
    console.error(error.stack);
    process.exit(1);
});
