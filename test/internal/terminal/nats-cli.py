#!/usr/bin/env python3
# The commands `nats req` and `nats sub` of the NATS command line, by nats-py, for the manual's examples. Unlike that program, it
# fails if a response has an error. It repeats a request after a retriable one, and with --replies 0 until records have come.
import argparse, asyncio, os, sys
import nats


async def request(nc, args):
    inbox = await nc.subscribe(nc.new_inbox())
    headers = dict(h.split(":", 1) for h in args.header) or None
    records = 0
    while records == 0:
        await nc.publish(args.subject, args.body.encode(), reply=inbox.subject, headers=headers)
        while True:
            m = await inbox.next_msg(timeout=120)
            if b'"retriable":true' in m.data:
                await asyncio.sleep(0.5)
                break
            if "Troupe-Error" in (m.headers or {}) or b'"error"' in m.data:
                sys.exit(f"{args.subject}: {m.data.decode()}")
            for name, value in (m.headers or {}).items():
                print(f"{name}: {value}", file=sys.stderr)
            print(m.data.decode(), flush=True)
            if args.replies == 1:
                return
            if "Troupe-Status" in m.headers:
                break
            records += 1


async def main(args):
    nc = await nats.connect(os.environ["NATS_URL"], connect_timeout=60)
    if args.command == "req":
        await request(nc, args)
    else:
        async for m in (await nc.subscribe(args.subject)).messages:
            print(m.data.decode(), flush=True)
    await nc.close()


parser = argparse.ArgumentParser()
parser.add_argument("command", choices=["req", "sub"])
parser.add_argument("subject")
parser.add_argument("body", nargs="?", default="")
parser.add_argument("-H", "--header", action="append", default=[])
parser.add_argument("--replies", type=int, choices=[0, 1], default=1)
parser.add_argument("--raw", action="store_true")
asyncio.run(main(parser.parse_intermixed_args()))
