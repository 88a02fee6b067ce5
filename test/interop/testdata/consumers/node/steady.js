// Produces and consumes with kafkajs, as restart_test.go describes.
//
//   steady.js BOOTSTRAP NAME
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka, Partitioners, logLevel } = require("kafkajs");

async function main(bootstrap, name) {
  // The default of one second is too short for a busy machine.
  const kafka = new Kafka({ brokers: bootstrap.split(","), connectionTimeout: 30000, logLevel: logLevel.NOTHING });

  const consumer = kafka.consumer({ groupId: name });
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log("error consuming:", payload.error.message));
  await consumer.connect();
  await consumer.subscribe({ topics: [name], fromBeginning: true });
  await consumer.run({ eachMessage: async ({ partition, message }) => console.log(`consumed ${partition} ${message.value}`) });

  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (let n = 1; ; n++) {
    try {
      await producer.send({ topic: name, messages: [{ key: String(n), value: String(n) }] });
      console.log(`acknowledged ${n}`);
    } catch (e) {
      console.log("error producing:", e.message);
    }
    await sleep(100);
  }
}

main(...process.argv.slice(2)).catch((e) => {
  console.error(e);
  process.exit(1);
});
