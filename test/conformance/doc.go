// Package conformance tests a real node frame by frame against Kafka's protocol: every API in every version that is
// advertised, and the exact error codes for faulty requests.
//
// The expected answers are those of Apache Kafka 4.4. The tests must not use a client library that negotiates, retries
// or repairs anything.
package conformance
