"""A producer or a group member with librdkafka, for day_librdkafka_test.go.

The arguments are `produce` or `consume`, a topic, and the client's configs as JSON. The program tells what it sees in lines of JSON, and
waits for a line in response to each, so it never gets ahead of the test.
"""

import json
import signal
import sys
import threading

from confluent_kafka import Consumer, Producer

telling = threading.Lock()  # librdkafka fetches tokens on a thread of its own


def tell(kind, **fields):
    with telling:
        print(json.dumps({"kind": kind, **fields}), flush=True)
        response = sys.stdin.readline()
    if not response:
        sys.exit()
    return json.loads(response)


def fetch_token(_config):
    response = tell("token")
    return response["token"], response["expires"]


def note_error(error):
    """librdkafka recovers from all other errors by itself."""
    if error.fatal():
        tell("error", text=str(error))


def produce(topic, configs):
    producer = Producer(configs)
    while True:
        order = tell("next")
        producer.produce(
            topic,
            key=order["key"],
            value=order["value"],
            partition=order["partition"],
            on_delivery=lambda error, _record: tell("delivery", text=str(error or "")),
        )
        while len(producer):
            producer.poll(0.1)


def consume(topic, configs):
    stops = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stops.set())
    consumer = Consumer(configs)
    consumer.subscribe([topic])
    while not stops.is_set():
        record = consumer.poll(0.5)
        if record is None:
            continue
        if record.error():
            tell("error", text=str(record.error()))
            continue
        tell("record", partition=record.partition(), offset=record.offset(), text=(record.value() or b"")[:40].decode())
        consumer.store_offsets(record)
    consumer.close()


def main(role, topic, configs):
    configs = {**json.loads(configs), "error_cb": note_error, "log_level": 0}
    if configs["sasl.mechanism"] == "OAUTHBEARER":
        configs["oauth_cb"] = fetch_token
    {"produce": produce, "consume": consume}[role](topic, configs)


main(*sys.argv[1:])
