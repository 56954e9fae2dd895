// Two Socket.IO servers: a broadcast on one reaches a client of the other.
const {once} = require('events');
const http = require('http');
const {createAdapter} = require('@socket.io/redis-adapter');
const Redis = require('ioredis');
const {Server} = require('socket.io');
const {io} = require('socket.io-client');
const {address, eachNumber, expect, report, say} = require('./scenario.cjs');

async function start() {
    const publisher = new Redis(address).on('error', report);
    const subscriber = publisher.duplicate().on('error', report);
    const listener = http.createServer().listen(0, '127.0.0.1');
    const server = new Server(listener, {adapter: createAdapter(publisher, subscriber)});
    server.on('connection', (socket) => socket.join('room'));
    await Promise.all([once(listener, 'listening'), subscriber.ping()]);
    return {server, publisher, port: listener.address().port};
}

async function main() {
    const [first, second] = [await start(), await start()];
    const client = io(`http://127.0.0.1:${second.port}`).on('number', (number) => say('done', number));
    await new Promise((resolve) => client.once('connect', resolve));
    expect('the sockets of all servers', (await first.server.in('room').fetchSockets()).length, 1);
    await eachNumber(async (number) => {
        first.server.to('room').emit('number', number);
        await first.publisher.ping();
    });
}

process.on('unhandledRejection', report); // The adapter does not wait for its PUBLISH.
main();
