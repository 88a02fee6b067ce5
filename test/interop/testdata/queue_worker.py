"""Reads a share group with librdkafka: releases each record once, then accepts it, and prints how many it has accepted."""

import sys

from confluent_kafka import AcknowledgeType, ShareConsumer


def work(bootstrap: str, group: str, topic: str, count: int) -> int:
    consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    accepted: set[tuple[int, int]] = set()
    while len(accepted) < count:
        for message in consumer.poll(1.0):
            if message.error():
                sys.exit(str(message.error()))
            again = message.delivery_count() > 1
            consumer.acknowledge(message, AcknowledgeType.ACCEPT if again else AcknowledgeType.RELEASE)
            if again:
                accepted.add((message.partition(), message.offset()))
        consumer.commit_sync()
    consumer.close()
    return len(accepted)


print(work(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])))
