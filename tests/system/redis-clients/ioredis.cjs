"use strict";
const { Redis } = require("ioredis");
const scenario = require("./scenario.cjs");

const [host, port, name] = process.argv.slice(2);
const client = new Redis(Number(port), host);

const commands = {
  set: (key, value) => client.set(key, value),
  mset: (values) => client.mset(values),
  get: (key) => client.get(key),
  incr: (key) => client.incr(key),
  ttl: (key) => client.ttl(key),
  setFor: (key, millis, value) => client.set(key, value, "PX", millis),
  incrementAndGet: async (key) => (await client.multi().incr(key).get(key).exec()).map(([, result]) => result),
  lock: (key, token) => client.set(key, token, "PX", 30000, "NX"),
  evaluate: (script, key, token) => client.eval(script, 1, key, token),
  scanAll: async (pattern) => {
    const found = [];
    for await (const keys of client.scanStream({ match: pattern })) found.push(...keys);
    return found;
  },
};

scenario(commands, name).then(() => client.quit());
