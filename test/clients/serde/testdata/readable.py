"""Writes random values with Confluent's serializers. For each, it prints the bytes in hex, a space, and what Confluent's deserializer
makes of them, as JSON with Python's own formats for decimals, dates, times and UUIDs.

    readable.py REGISTRY
"""
import datetime
import decimal
import json
import random
import sys
import uuid

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf, protobuf_to_decimal
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2
from google.type import date_pb2, timeofday_pb2

decimal.getcontext().prec = 50
random.seed(1)
registry = SchemaRegistryClient({"url": sys.argv[1]})
UTC = datetime.timezone.utc


def moment():
    return datetime.datetime(1, 1, 2) + datetime.timedelta(microseconds=random.randrange(9998 * 365 * 86400 * 10**6))


def amount(scale):
    limit = 10 ** random.randint(1, 38)
    return decimal.Decimal(random.randrange(1 - limit, limit)).scaleb(-scale)


def shown(name, value):
    if isinstance(value, decimal.Decimal):
        return format(value, "f")
    if isinstance(value, (datetime.datetime, datetime.time)):
        value = value.isoformat(timespec="milliseconds" if name.endswith("millis") else "microseconds").replace("+00:00", "Z")
    return json.dumps(str(value))


def report(data, fields):
    print(data.hex(), "{" + ",".join('"%s":%s' % (name, shown(name, value)) for name, value in fields.items()) + "}")


def avro():
    types = {
        "amount": {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 2},
        "rate": {"type": "fixed", "name": "Rate", "size": 16, "logicalType": "decimal", "precision": 38, "scale": 20},
        "uuid": {"type": "string", "logicalType": "uuid"},
        "date": {"type": "int", "logicalType": "date"},
        "time_millis": {"type": "int", "logicalType": "time-millis"},
    }
    for name in "time_micros", "timestamp_millis", "timestamp_micros", "local_timestamp_millis", "local_timestamp_micros":
        types[name] = {"type": "long", "logicalType": name.replace("_", "-")}
    text = json.dumps({"type": "record", "name": "All", "fields": [{"name": name, "type": t} for name, t in types.items()]})
    write, read = AvroSerializer(registry, text), AvroDeserializer(registry)
    context = SerializationContext("avro", MessageField.VALUE, [])
    for _ in range(200):
        t = moment()
        data = write({"amount": amount(2), "rate": amount(20), "uuid": uuid.UUID(int=random.getrandbits(128)), "date": t.date(),
                      "time_millis": t.time(), "time_micros": t.time(), "local_timestamp_millis": t, "local_timestamp_micros": t,
                      "timestamp_millis": t.replace(tzinfo=UTC), "timestamp_micros": t.replace(tzinfo=UTC)}, context)
        report(data, read(data, context))


def protobuf():
    file = descriptor_pb2.FileDescriptorProto(name="all.proto", syntax="proto3")
    message = file.message_type.add(name="All")
    types = {"amount": decimal_to_protobuf(amount(0), 0), "date": date_pb2.Date, "time": timeofday_pb2.TimeOfDay,
             "at": timestamp_pb2.Timestamp}
    for number, (name, t) in enumerate(types.items(), 1):
        file.dependency.append(t.DESCRIPTOR.file.name)
        message.field.add(name=name, number=number, label="LABEL_OPTIONAL", type="TYPE_MESSAGE", type_name="." + t.DESCRIPTOR.full_name)
    added = descriptor_pool.Default().AddSerializedFile(file.SerializeToString())
    All = message_factory.GetMessageClass(added.message_types_by_name["All"])
    write, read = ProtobufSerializer(All, registry), ProtobufDeserializer(All)
    context = SerializationContext("protobuf", MessageField.VALUE, [])
    for _ in range(200):
        t, scale = moment().replace(microsecond=1000 * random.randrange(1000) + 1), random.randrange(10)
        data = write(All(amount=decimal_to_protobuf(amount(scale), scale), date={"year": t.year, "month": t.month, "day": t.day}, at=t,
                         time={"hours": t.hour, "minutes": t.minute, "seconds": t.second, "nanos": 1000 * t.microsecond}), context)
        m = read(data, context)
        report(data, {"amount": protobuf_to_decimal(m.amount), "date": datetime.date(m.date.year, m.date.month, m.date.day),
                      "time": datetime.time(m.time.hours, m.time.minutes, m.time.seconds, m.time.nanos // 1000),
                      "at": m.at.ToDatetime(UTC)})


avro()
protobuf()
