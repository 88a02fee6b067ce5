# Publishes and consumes with each way to log in that a client library for Kafka has, until standard input ends.
#
#   login.py confluent-kafka|kafka-python CONFIG
#
# CONFIG is described in logins_test.go, as are the lines that this program prints.
import functools, json, logging, os, sys, threading, time

library, config = sys.argv[1], json.load(open(sys.argv[2]))
ended = threading.Event()


def say(what, login, number=""):
    os.write(1, f"{what} {library}-{login} {number}\n".encode())  # one write, since threads and processes share the pipe


def forever(work):
    def run():
        while True:
            try:
                return work()
            except Exception as e:
                print(f"{library}: {e!r}", file=sys.stderr, flush=True)
                time.sleep(0.2)

    threading.Thread(target=run, daemon=True).start()


def in_own_process(name, start):
    """Calls start in a child that ends with this process. Call it before there are threads."""
    parent = os.getpid()
    if os.fork() != 0:
        return
    log_warnings(name)
    threading.Thread(target=await_end_of_input, daemon=True).start()
    start()
    while os.getppid() == parent:
        time.sleep(0.2)
    os._exit(0)


def await_end_of_input():
    sys.stdin.read()
    ended.set()


def log_warnings(name):
    """kafka-python reports the failures of its I/O thread only to its log."""
    logging.basicConfig(level=logging.WARNING, format=f"%(asctime)s {name}: %(message)s")
    logging.getLogger("kafka.net.selector").setLevel(logging.ERROR)  # it warns of each step that a busy machine delays


def publish(login, send):
    """send returns once the record is acknowledged."""
    numbers = iter(range(1 << 30))

    def work():
        for n in numbers:
            if ended.is_set():
                return say("done", login)
            send(str(n).encode())
            say("acked", login, n)
            time.sleep(0.4)

    forever(work)


def confluent(login):
    from confluent_kafka import Consumer, Producer

    common = {"bootstrap.servers": config["sasl"], "security.protocol": "SASL_SSL", "ssl.ca.location": config["ca"],
              "sasl.mechanism": login, "reconnect.backoff.max.ms": 500}
    if login == "certificate":
        del common["sasl.mechanism"]
        common |= {"bootstrap.servers": config["tls"], "security.protocol": "SSL",
                   "ssl.certificate.location": config["certificate"], "ssl.key.location": config["certificate"]}
    elif login == "OAUTHBEARER":
        common["oauth_cb"] = lambda _: (config["token"], time.time() + 3600)
    else:
        common |= {"sasl.username": config["user"], "sasl.password": config["password"]}
    topic = f"{library}-{login}"
    producer = Producer(common | {"enable.idempotence": True})

    def send(value):
        failures = []
        producer.produce(topic, value, partition=0, on_delivery=lambda error, _: failures.append(error))
        producer.flush()
        if failures != [None]:
            raise Exception(failures)

    consumer = Consumer(common | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])

    def read():
        while True:
            m = consumer.poll(1)
            if m is None:
                continue
            if m.error() is not None:
                raise Exception(f"consuming {topic}: {m.error()}")
            say("read", login, m.value().decode())

    publish(login, send)
    forever(read)


def kafka_python(login):
    from kafka import KafkaConsumer, KafkaProducer
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Provider(AbstractTokenProvider):
        def token(self):
            return config["token"]

    common = {"bootstrap_servers": config["sasl"].split(","), "security_protocol": "SASL_SSL", "ssl_cafile": config["ca"],
              "sasl_mechanism": login, "reconnect_backoff_max_ms": 500}
    if login == "certificate":
        del common["sasl_mechanism"]
        common |= {"bootstrap_servers": config["tls"].split(","), "security_protocol": "SSL",
                   "ssl_certfile": config["certificate"], "ssl_keyfile": config["certificate"]}
    elif login == "OAUTHBEARER":
        common["sasl_oauth_token_provider"] = Provider()
    else:
        common |= {"sasl_plain_username": config["user"], "sasl_plain_password": config["password"]}
    topic = f"{library}-{login}"

    # Both are made once: a consumer that is not closed stays in its group.
    consumer = functools.cache(lambda: KafkaConsumer(topic, group_id=topic, auto_offset_reset="earliest", **common))
    producer = functools.cache(lambda: KafkaProducer(**common))

    def read():
        for m in consumer():
            say("read", login, m.value.decode())

    def send(value):
        producer().send(topic, value, partition=0).get(timeout=60)

    # Clients of kafka-python 3.0 in one process race to generate the class of a response; if the one that is registered gets
    # collected, none of them can decode that response again.
    in_own_process(f"producer of {topic}", lambda: publish(login, send))
    in_own_process(f"consumer of {topic}", lambda: forever(read))


for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "certificate"]:
    {"confluent-kafka": confluent, "kafka-python": kafka_python}[library](mechanism)
await_end_of_input()
while True:
    time.sleep(1)
