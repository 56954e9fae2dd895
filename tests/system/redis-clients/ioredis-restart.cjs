"use strict";
// Sends commands without a pause, on three connections of ioredis with default settings; see restart.
const { Redis } = require("ioredis");

const port = Number(process.argv[2]);
const clients = [
  new Redis(port, "127.0.0.1"),
  new Redis(`redis://:secret@127.0.0.1:${port}/1`),
  new Redis(port, "127.0.0.1"),
];
const [plain, withLogin, subscriber] = clients;

function report(error) {
  console.log(`error ${error.message}`);
}

for (const client of clients) {
  client.on("connect", () => console.log("connect"));
  client.on("error", (error) => error.code || report(error)); // Only the errors of sockets have a code.
}

subscriber.on("message", () => console.log("message"));
subscriber.subscribe("news").catch(report);

// No command waits for the one before it, so they pile up in the client while the server is away.
let sent = 0;
setInterval(() => {
  const number = ++sent;
  Promise.all([
    plain.set("plain", number),
    plain.get("plain"),
    withLogin.multi().set("login", number).get("login").exec(),
    plain.publish("news", "text"),
  ]).then(() => console.log("done"), report);
}, 100);
