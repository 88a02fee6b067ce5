// A member of a group, by nats.js: COUNT records are pushed to it as it allows for more, and committed as it has got them. Then it leaves.
// It prints what it was given. A URL that begins with ws goes by WebSocket.
//
//   member.js URL GROUP TOPIC COUNT
const { connect } = require("@nats-io/transport-node");
const { wsconnect } = require("@nats-io/nats-core");

async function main(url, group, topic, count) {
  let nc;
  if (url.startsWith("ws")) {
    globalThis.WebSocket = globalThis.WebSocket ?? require("ws");
    nc = await wsconnect({ servers: url, timeout: 60000 });
  } else {
    nc = await connect({ servers: url, timeout: 60000 });
  }
  const ask = async (verb, body) => {
    const m = await nc.request(`troupe.group.${group}.${verb}`, JSON.stringify(body), { timeout: 60000 });
    if (m.headers?.get("Troupe-Error")) throw new Error(m.string());
    return m.json();
  };
  const deliver = "deliver.javascript." + process.pid;
  const sub = nc.subscribe(deliver);
  await nc.flush();
  await ask("push", { member: "javascript", topics: [topic], reset: "earliest", deliver, credit: 2, auto_commit: true });
  let left = Number(count);
  for await (const m of sub) {
    if (m.headers.get("Troupe-Status")) continue;
    console.log(m.headers.get("Troupe-Offset"), m.headers.get("Troupe-Key"), m.string(), m.headers.get("trace"));
    await ask("credit", { member: "javascript", after: Number(m.headers.get("Troupe-Delivery")) });
    if (--left === 0) break;
  }
  await ask("leave", { member: "javascript" });
  await nc.close();
}

main(...process.argv.slice(2)).catch((e) => {
  console.error(e);
  process.exit(1);
});
