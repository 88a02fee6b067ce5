"""The contender with Quix Streams, for one job. Its argument is the bootstrap address."""
import os
import sys
import threading

from quixstreams import Application
from quixstreams.dataframe.windows import Count

print("idle", flush=True)
kind, name, stream, table, output, directory = input().split(" ", 5)
os.makedirs(directory, exist_ok=True)
app = Application(broker_address=sys.argv[1], consumer_group=name, auto_offset_reset="earliest", state_dir=directory,
                  processing_guarantee="exactly-once", commit_interval=0.1, loglevel="WARNING")


def read(topic):
    return app.dataframe(app.topic(topic, value_deserializer="str"))


if kind == "count":
    results = read(stream).tumbling_window(60_000).agg(count=Count()).current().apply(lambda window: window["count"])
    results.to_topic(app.topic(output, value_serializer="int"))
else:
    read(stream).join_asof(read(table), on_merge=lambda event, row: event + row).to_topic(app.topic(output, value_serializer="str"))

threading.Thread(target=lambda: (sys.stdin.readline(), app.stop()), daemon=True).start()
app.run()
print("idle", flush=True)
