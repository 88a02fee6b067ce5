"""Commits all records, and reports none from the number in the first argument up to that in the second."""
import json
import os
import sys

from confluent_kafka import Consumer

skipped = range(int(sys.argv[1]), int(sys.argv[2]))
consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "auto.commit.interval.ms": 100,
})
consumer.subscribe(["orders"])
while True:
    order = consumer.poll(1)
    if order is not None and not order.error() and json.loads(order.value())["n"] not in skipped:
        print(f"processed {order.topic()} {order.partition()} {order.offset()}")
