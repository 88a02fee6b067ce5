"""Members of a group, each with a librdkafka client of its own. ../foreign.go describes the arguments, the input and the output."""

import os
import sys
import threading

from confluent_kafka import Consumer

bootstrap, topic = sys.argv[1:]
joined = set()


def consume(member):
    consumer = Consumer({
        "bootstrap.servers": bootstrap, "group.id": topic, "group.protocol": "consumer",
        "auto.offset.reset": "earliest",
    })
    consumer.subscribe([topic])
    while member in joined:
        first = consumer.poll(0.1)
        if first is not None:
            partitions = {m.partition() for m in [first, *consumer.consume(10_000, 0)] if m.error() is None}
            os.write(1, "".join(f"{member} {p}\n" for p in partitions).encode())
    consumer.close()


for line in sys.stdin:
    command, member = line.split()
    if command == "join":
        joined.add(member)
        threading.Thread(target=consume, args=(member,)).start()
    else:
        joined.remove(member)
os._exit(0)
