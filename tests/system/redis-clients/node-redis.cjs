"use strict";
const { createClient } = require("redis");
const scenario = require("./scenario.cjs");

const [host, port, name] = process.argv.slice(2);
const client = createClient({ url: `redis://${host}:${port}` }).on("error", (e) => console.error("client: " + e));

const commands = {
  set: (key, value) => client.set(key, value),
  mset: (values) => client.mSet(values),
  get: (key) => client.get(key),
  incr: (key) => client.incr(key),
  ttl: (key) => client.ttl(key),
  setFor: (key, millis, value) => client.pSetEx(key, millis, value),
  incrementAndGet: (key) => client.multi().incr(key).get(key).exec(),
  lock: (key, token) => client.set(key, token, { PX: 30000, NX: true }),
  evaluate: (script, key, token) => client.eval(script, { keys: [key], arguments: [token] }),
  scanAll: async (pattern) => {
    const found = [];
    for await (const keys of client.scanIterator({ MATCH: pattern })) found.push(...keys);
    return found;
  },
};

client.connect().then(() => scenario(commands, name)).then(() => client.close());
