// Publishes COUNT records, by nats.js, and prints the offsets that they got. A URL that begins with ws goes by WebSocket.
//
//   publish.js URL TOPIC COUNT
const { connect } = require("@nats-io/transport-node");
const { wsconnect, headers } = require("@nats-io/nats-core");

async function main(url, topic, count) {
  let nc;
  if (url.startsWith("ws")) {
    globalThis.WebSocket = globalThis.WebSocket ?? require("ws");
    nc = await wsconnect({ servers: url, timeout: 60000 });
  } else {
    nc = await connect({ servers: url, timeout: 60000 });
  }
  for (let i = 0; i < Number(count); i++) {
    const h = headers();
    h.set("Troupe-Key", `k${i}`);
    h.set("trace", "javascript");
    const m = await nc.request(`troupe.${topic}.p0`, `v${i}`, { timeout: 60000, headers: h });
    if (m.headers?.get("Troupe-Error")) throw new Error(m.string());
    console.log(m.json().offset);
  }
  await nc.close();
}

main(...process.argv.slice(2)).catch((e) => {
  console.error(e);
  process.exit(1);
});
