// Package inprocess lets parts of a node use Kafka's protocol without a socket, in the name of a client that has logged in
// over another protocol.
//
// A request has the rights and quotas of that client, as if it had come over a Kafka listener. Requests for other nodes travel
// as messages between actors (msg.AskKafka), since the node has no login for their listeners. They suit administration, whose
// requests are small and answered within seconds. Records are read and published through gateway/broker.
package inprocess
