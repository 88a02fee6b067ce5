// Publishes and consumes with each way to log in that NATS clients have, until standard input ends.
//
//   nats.js CONFIG
//
// CONFIG is described in logins_test.go, as are the lines that this program prints.
const fs = require("fs");
const { connect } = require("@nats-io/transport-node");

const config = JSON.parse(fs.readFileSync(process.argv[2]));
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
let ended = false;
process.stdin.on("end", () => (ended = true)).resume();

// Tries again after an error until work returns.
async function forever(work) {
  for (;;) {
    try {
      return await work();
    } catch (e) {
      console.error("nats.js:", e.message);
      await pause(200);
    }
  }
}

async function read(nc, topic) {
  for (let next = 0; ; ) {
    const q = JSON.stringify({ offset: next, wait_ms: 1000 });
    await forever(async () => {
      for await (const m of await nc.requestMany(`troupe.fetch.${topic}.p0`, q, { strategy: "sentinel", maxWait: 5000 })) {
        if (m.headers?.get("Troupe-Error")) throw new Error(m.string());
        if (m.headers?.get("Troupe-Status")) break;
        next = Number(m.headers.get("Troupe-Offset")) + 1;
        console.log("read", topic, m.string());
      }
    });
  }
}

async function run(login) {
  const topic = `nats-js-${login}`;
  const tls = { caFile: config.ca };
  const settings = { servers: config.nats.split(","), tls, maxReconnectAttempts: -1, reconnectTimeWait: 100 };
  if (login === "certificate") {
    tls.certFile = tls.keyFile = config.certificate;
  } else if (login === "token") {
    settings.token = config.token;
  } else if (login === "delegation") {
    Object.assign(settings, { user: config.delegation.id, pass: config.delegation.hmac });
  } else {
    Object.assign(settings, { user: config.user, pass: config.password });
  }
  const nc = await forever(() => connect(settings));
  read(nc, topic);
  for (let n = 0; !ended; n++) {
    await forever(async () => {
      const m = await nc.request(`troupe.${topic}.p0`, String(n), { timeout: 5000 });
      if (m.headers?.get("Troupe-Error")) throw new Error(m.string());
    });
    console.log("acked", topic, n);
    await pause(400);
  }
  console.log("done", topic);
}

["password", "token", "certificate", "delegation"].forEach(run);
