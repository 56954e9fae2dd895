"use strict";
// What each client of Node.js does; see run.

const RELEASE =
  'if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end';

function step(name, succeeded) {
  if (!succeeded) throw new Error("wrong result: " + name);
  console.log(name);
}

/** @param client has the functions that are used here */
async function scenario(client, name) {
  await client.set(name + ":city", "Uppsala");
  step("reads", (await client.get(name + ":city")) === "Uppsala" && (await client.get(name + ":none")) === null);

  await client.setFor(name + ":long", 100000, "v");
  await client.setFor(name + ":short", 50, "v");
  const left = await client.ttl(name + ":long");
  while ((await client.get(name + ":short")) !== null);
  step("expires", left > 0 && left <= 100);

  step("transacts", String(await client.incrementAndGet(name + ":t")) === "1,1");

  const lock = name + ":lock";
  const locked = (await client.lock(lock, "me")) === "OK" && (await client.lock(lock, "other")) === null;
  const kept = (await client.evaluate(RELEASE, lock, "other")) === 0;
  step("locks", locked && kept && (await client.evaluate(RELEASE, lock, "me")) === 1);

  const many = Array.from({ length: 50 }, (_, i) => name + ":scan:" + i);
  await client.mset(Object.fromEntries(many.map((key) => [key, "v"])));
  step("scans", String([...new Set(await client.scanAll(name + ":scan:*"))].sort()) === String(many.sort()));

  let end = false;
  process.stdin.resume().on("end", () => (end = true));
  console.log("counts");
  let number = 0, counted = 0, unknown = 0;
  const failed = [];
  while (!end) {
    number++;
    try {
      await client.incr(name + ":n");
      counted++;
    } catch (e) {
      console.error("INCR: " + e);
      unknown += e.message.startsWith("LOADING") ? 0 : 1;
    }
    try {
      await client.set(name + ":w:" + number, "v");
    } catch (e) {
      console.error("SET: " + e);
      failed.push(number);
    }
  }
  console.log(`end ${number} ${counted} ${unknown} ${failed}`);
}

module.exports = scenario;
