"use strict";
// What ioredis does; see pools, and Bursts.java. It has no pool of its own, so each worker keeps a connection.
const assert = require("node:assert");
const readline = require("node:readline");
const { Redis } = require("ioredis");

const WORKERS = 8;
const ROUNDS = 5;

const [port, name] = process.argv.slice(2);
const workers = Array.from({ length: WORKERS }, () => ({ client: new Redis(Number(port), "127.0.0.1") }));
for (const { client } of workers) client.on("error", (e) => console.log("error " + e.message.split("\n")[0]));
let replies = 0;

function check(reply, expected) {
  assert.deepStrictEqual(reply, expected, `${JSON.stringify(reply)} instead of ${JSON.stringify(expected)}`);
  replies++;
}

async function work(worker, key, counts) {
  const { client } = worker;
  try {
    const id = await client.client("ID");
    if ((worker.id ?? id) !== id) console.log("error the connection was replaced");
    worker.id = id;
    if (worker.lastKey) check(await client.get(worker.lastKey), `${worker.lastKey}=${ROUNDS}`);
    for (let round = 1; round <= ROUNDS; round++) {
      const value = `${key}=${round}`;
      check(await client.set(key, value, "EX", 3600), "OK");
      check(await client.get(key), value);
      check(await client.mget(key + ":none", key), [null, value]);
      if (counts) check(await client.incr(key + ":n"), round);
    }
    worker.lastKey = key;
  } catch (e) {
    console.log((e instanceof assert.AssertionError ? "wrong " : "error ") + e.message.split("\n")[0]);
  }
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [burst, state] = line.split(" ");
    await Promise.all(workers.map((worker, i) => work(worker, `${name}:${i}:${burst}`, state === "calm")));
    console.log("done " + replies);
    replies = 0;
  }
  for (const { client } of workers) client.disconnect();
}

main();
