# Produces and consumes with librdkafka or kafka-python, as restart_test.go describes. An exception ends the program.
#
#   steady.py BOOTSTRAP librdkafka|kafka-python
import itertools, os, sys, threading, time

bootstrap, name = sys.argv[1:]


def report(line):
    os.write(1, f"{line}\n".encode())  # print would mix the lines of two threads


def keep_producing(send):
    for n in itertools.count(1):
        try:
            send(str(n).encode())
            report(f"acknowledged {n}")
        except Exception as e:
            report(f"error producing: {e!r}")
        time.sleep(0.1)


def librdkafka():
    from confluent_kafka import Consumer, KafkaException, Producer

    producer = Producer({"bootstrap.servers": bootstrap})

    def send(number):
        errors = []
        producer.produce(name, key=number, value=number, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors[0]:
            raise KafkaException(errors[0])

    threading.Thread(target=keep_producing, args=[send], daemon=True).start()
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe([name])
    while True:
        record = consumer.poll()
        if record.error():
            report(f"error consuming: {record.error()}")
        else:
            report(f"consumed {record.partition()} {record.value().decode()}")


def kafka_python():
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=bootstrap.split(","), acks="all")

    def send(number):
        producer.send(name, key=number, value=number).get()

    threading.Thread(target=keep_producing, args=[send], daemon=True).start()
    for record in KafkaConsumer(name, bootstrap_servers=bootstrap.split(","), group_id=name, auto_offset_reset="earliest"):
        report(f"consumed {record.partition} {record.value.decode()}")


{"librdkafka": librdkafka, "kafka-python": kafka_python}[name]()
