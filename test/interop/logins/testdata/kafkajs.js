// Publishes and consumes with each way to log in that kafkajs has, until standard input ends.
//
//   kafkajs.js CONFIG
//
// CONFIG is described in logins_test.go, as are the lines that this program prints.
const fs = require("fs");
const { Kafka, logLevel } = require("kafkajs");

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
      console.error("kafkajs:", e.message);
      await pause(200);
    }
  }
}

async function run(login) {
  const topic = `kafkajs-${login}`;
  const ssl = { ca: fs.readFileSync(config.ca) };
  const settings = { brokers: config.sasl.split(","), ssl, logLevel: logLevel.NOTHING, retry: { maxRetryTime: 500, retries: 1e6 } };
  // By default, it abandons a TLS handshake after 1 s and a login after 10 s, which a busy machine may need each time.
  settings.connectionTimeout = settings.authenticationTimeout = 30000;
  if (login === "certificate") {
    settings.brokers = config.tls.split(",");
    ssl.cert = ssl.key = fs.readFileSync(config.certificate);
  } else if (login === "OAUTHBEARER") {
    settings.sasl = { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: config.token }) };
  } else {
    settings.sasl = { mechanism: login.toLowerCase(), username: config.user, password: config.password };
  }
  const kafka = new Kafka(settings);
  const consumer = kafka.consumer({ groupId: topic });
  const read = () => forever(async () => {
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => console.log("read", topic, message.value.toString()) });
  });
  // kafkajs takes a connection that closes during the login for a refusal, and doesn't restart the consumer then.
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    console.error(`the consumer of ${topic} has crashed:`, payload.error.message);
    if (!payload.restart) pause(200).then(read);
  });
  read();
  const producer = kafka.producer();
  await forever(() => producer.connect());
  for (let n = 0; !ended; n++) {
    await forever(() => producer.send({ topic, acks: -1, messages: [{ value: String(n), partition: 0 }] }));
    console.log("acked", topic, n);
    await pause(400);
  }
  console.log("done", topic);
}

["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "certificate"].forEach(run);
