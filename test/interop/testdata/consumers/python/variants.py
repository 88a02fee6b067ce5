"""A correct consumer, whose arguments select its group protocol and how it reports. Only --ignore-errors is a bug."""

import http.client
import os
import sys
from pathlib import Path
from urllib.parse import urlsplit

from confluent_kafka import Consumer

import app


def post(line: str) -> bool:
    connection = http.client.HTTPConnection(urlsplit(os.environ["TROUPE_SIM_URL"]).netloc)
    connection.request("POST", "/", line)
    return connection.getresponse().status == 200


def is_new(line: str) -> bool:
    """Stand for an insert into a table with a unique key."""
    try:
        Path(os.environ["TROUPE_SIM_DIR"], line).touch(exist_ok=False)
    except FileExistsError:
        return False
    return True


def main() -> None:
    config = {**app.CONFLUENT_CONFIG, "enable.auto.offset.store": False}
    if "--consumer-protocol" in sys.argv:
        config["group.protocol"] = "consumer"
    if "--cooperative" in sys.argv:
        config["partition.assignment.strategy"] = "cooperative-sticky"
    if "--static" in sys.argv:
        config["group.instance.id"] = os.environ["TROUPE_SIM_INSTANCE"]
    consumer = Consumer(config)
    consumer.subscribe([app.TOPIC])
    with open(1, "w", buffering=8192 if "--buffered" in sys.argv else -1, closefd=False) as out:
        while not app.stopping.is_set():
            order = consumer.poll(0.5)
            if order is None or order.error():
                continue
            line = f"processed {app.TOPIC} {order.partition()} {order.offset()}"
            if "--http" in sys.argv:
                while not post(line) and "--ignore-errors" not in sys.argv:
                    app.work()
            elif "--deduplicate" not in sys.argv or is_new(line):
                print(line, file=out, flush="--flush" in sys.argv)
            consumer.store_offsets(order)
            if "--async" in sys.argv:
                consumer.commit(order)
    consumer.close()


if __name__ == "__main__":
    main()
