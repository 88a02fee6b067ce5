// Package proxy stands between one instance of an application and a broker. It advertises itself as that broker, so all the instance's
// Kafka requests pass through it, where they can be observed, held, answered or lost. The broker needs no hooks for that.
//
// Like Apache Kafka, it handles the requests of a connection one at a time. Intercept is for clients in the same process.
package proxy
