# Publishes COUNT records, by nats-py, and prints the offsets that they got.
#
#   publish.py URL TOPIC COUNT
import asyncio, json, sys
import nats


async def main(url, topic, count):
    nc = await nats.connect(url, connect_timeout=60)
    for i in range(int(count)):
        headers = {"Troupe-Key": f"k{i}", "trace": "python"}
        m = await nc.request(f"troupe.{topic}.p0", f"v{i}".encode(), timeout=60, headers=headers)
        if m.headers and "Troupe-Error" in m.headers:
            raise Exception(m.data.decode())
        print(json.loads(m.data)["offset"])
    await nc.close()


asyncio.run(main(*sys.argv[1:]))
