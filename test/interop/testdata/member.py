# A member of a group, by nats-py: it pulls COUNT records, commits them, and leaves. It prints what it was given.
#
#   member.py URL GROUP TOPIC COUNT
import asyncio, json, sys
import nats


async def pull(nc, group, request):
    inbox = nc.new_inbox()
    sub = await nc.subscribe(inbox)
    await nc.publish(f"troupe.group.{group}.pull", json.dumps(request).encode(), reply=inbox)
    records = []
    while True:
        m = await sub.next_msg(timeout=60)
        h = m.headers or {}
        if "Troupe-Error" in h:
            raise Exception(m.data.decode())
        if "Troupe-Status" in h:
            await sub.unsubscribe()
            return records
        records.append(m)


async def main(url, group, topic, count):
    nc = await nats.connect(url, connect_timeout=60)
    member = {"member": "python", "topics": [topic], "reset": "earliest"}
    left = int(count)
    while left > 0:
        records = await pull(nc, group, {**member, "batch": left, "wait_ms": 1000})
        offsets = []
        for m in records:
            h = m.headers
            print(h["Troupe-Offset"], h.get("Troupe-Key"), m.data.decode(), h.get("trace"))
            offsets.append({"topic": topic, "partition": int(h["Troupe-Partition"]), "offset": int(h["Troupe-Next"])})
        left -= len(records)
        if offsets:
            done = {"member": "python", "offsets": offsets[-1:]}
            await nc.request(f"troupe.group.{group}.commit", json.dumps(done).encode(), timeout=60)
    await nc.request(f"troupe.group.{group}.leave", b'{"member":"python"}', timeout=60)
    await nc.close()


asyncio.run(main(*sys.argv[1:]))
