# Settings of this node. The keys are the flags of `troupe serve`, and `troupe config --config FILE` shows the result.
data: /var/lib/troupe

# This is a cluster of one node, for clients on this machine. For a cluster of three, give each node its own id and
# names before its first start, and the same seeds:
#
# node-id: 1
# seeds: [a:9093, b:9093, c:9093]
# kafka: 0.0.0.0:9092
# kafka-advertise: a:9092
# nats: 0.0.0.0:4222
# http: 0.0.0.0:8080
# peer: 0.0.0.0:9093
# peer-advertise: a:9093
# nats-routes: 0.0.0.0:6222
# nats-routes-advertise: a:6222
