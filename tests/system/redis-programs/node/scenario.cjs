// What the JavaScript programs share; see trial.py.
const readline = require('readline');

const ports = process.env.PORTS.split(',').map(Number);
const sentinels = ports.map((port) => ({host: '127.0.0.1', port}));
const password = process.env.SECRET || undefined;

exports.ports = ports;
/** The options of ioredis. */
exports.address = ports.length === 1
    ? {...sentinels[0], password}
    : {sentinels, name: 'varve', password, sentinelPassword: password};
exports.works = process.argv.includes('work');
exports.say = (...words) => console.log(words.join(' '));
exports.report = (error) => console.error(error.message);
exports.sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));

exports.expect = (what, found, wanted) => {
    if (JSON.stringify(found) !== JSON.stringify(wanted)) {
        exports.say('wrong', `${what}: ${JSON.stringify(found)}, not ${JSON.stringify(wanted)}`);
    }
};

/** Waits until a condition holds, and reports it if that takes a minute. */
exports.until = async (what, condition) => {
    for (const end = Date.now() + 60000; !await condition(); await exports.sleep(10)) {
        if (Date.now() > end) {
            exports.say('wrong', `not in time: ${what}`);
            process.exit(1);
        }
    }
};

exports.eachNumber = async (step) => {
    exports.say('ready');
    for await (const line of readline.createInterface({input: process.stdin})) {
        try {
            await step(Number(line));
            exports.say('accepted', line);
        } catch (error) {
            console.error(error);
            exports.say('refused', line);
            await exports.sleep(100);
        }
    }
    exports.say('end');
};
