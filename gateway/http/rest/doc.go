// Package rest serves records over HTTP: the routes and content types of the REST Proxy v2, so that its clients work with the URL
// of any node. docs/reference/rest-api.md is the manual, and lists the permissions of each route.
//
// A client has the rights and quotas that it has in the other protocols. Errors are JSON with a code and a sentence. The package
// must not decide anything about topics, partitions or groups: it passes requests on (gateway/broker). Bodies and records count in the
// node's memory budget, and requests end when access is withdrawn (gateway/http/guard). Records are written as they are decoded, so no
// response is in memory as a whole. A client that reads slowly, or has disappeared, must not delay others.
//
//	rest.go, request.go, reply.go   routes, bodies, content types and errors
//	format.go, headers.go           how keys, values and headers stand in bodies
//	metadata.go, produce.go         the REST Proxy v2: topics, and publishing
//	consumers.go, consumer.go       its consumers, which live on one node; consume.go, offsets.go and assign.go have their requests
//	poll.go, receipts.go            a later request ends a waiting poll; when records count as received
//	passed.go                       commits what a consumer has passed without a record
//	dropped.go                      withholds the records of topics that a new subscription has dropped
//	membership.go                   a consumer's place in its group, which ends when its client loses access
//	misrouted.go                    frees the partitions of a consumer whose client a load balancer has moved to another node
//	stop.go                         lets consumers finish their records when the node stops
//	deleted.go                      keeps a consumer's offsets in a deleted topic from applying to a new one
//	events.go, reader.go, stream.go plain JSON, and Server-Sent Events; gateway/broker/reading decides what to fetch
//	position.go                     where a reader of events continues, and what it has missed
//	queues.go, queue_acks.go        workers of share groups take jobs, and acknowledge them
//	republish.go                    publishes events in the shape in which they were read
//	take.go, deliver.go             choose the records of a response, and write those of a consumer
//	quotas.go                       charges what a response or a stream reads
package rest
