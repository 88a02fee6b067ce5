"""A service that reports nothing. It reads Avro from orders and text from refunds, filters, writes dead letters, and stores the rest.

--list prints its rows. --insert, --forget and --auto-commit are bugs.
"""

import contextlib
import os
import re
import sqlite3
import sys

import app


def connect() -> sqlite3.Connection:
    return sqlite3.connect(os.environ["TROUPE_SIM_DIR"] + "/db", timeout=120)


def store(record_id: str) -> None:
    with contextlib.closing(connect()) as db:
        db.execute("pragma synchronous = off")
        db.execute(f"create table if not exists invoices(id {'' if '--insert' in sys.argv else 'primary key'})")
        db.execute("insert or replace into invoices values(?)", [record_id])
        if "--forget" not in sys.argv:
            db.commit()


def consume() -> None:
    from functools import cache
    from urllib.request import urlopen

    from confluent_kafka import Consumer, Producer

    @cache
    def fetch_schema(number: int) -> bytes:
        return urlopen(f"{os.environ['SCHEMA_REGISTRY_URL']}/schemas/ids/{number}").read()

    automatic = "--auto-commit" in sys.argv
    consumer = Consumer({**app.CONFLUENT_CONFIG, "enable.auto.offset.store": automatic, "auto.commit.interval.ms": 1000})
    producer = Producer({"bootstrap.servers": app.SERVERS})
    consumer.subscribe([app.TOPIC, "refunds"])
    while not app.stopping.is_set():
        record = consumer.poll(0.5)
        if record is None or record.error():
            continue
        value = record.value()
        if record.topic() == app.TOPIC:
            fetch_schema(int.from_bytes(value[1:5], "big"))
        if b"poison" in value:
            producer.produce("dead", value)
            producer.flush()
        elif b"ping" not in value:
            app.work()
            store(re.search(rb"rec-\d{5}", value)[0].decode())
        if not automatic:
            consumer.store_offsets(record)
    consumer.close()


if "--list" in sys.argv:
    print("\n".join(row[0] for row in connect().execute("select id from invoices")), end="")
else:
    consume()
