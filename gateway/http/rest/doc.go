// Package rest serves records over HTTP: the routes and content types of the REST Proxy v2, so that its clients work with the URL
// of any node. REST.md is the manual.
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
//	membership.go                   a consumer's place in its group, which ends when its client loses access
//	deleted.go                      keeps a consumer's offsets in a deleted topic from applying to a new one
//	events.go, reader.go, stream.go plain JSON, and Server-Sent Events
//	republish.go                    publishes events in the shape in which they were read
//	take.go, deliver.go             choose the records of a response, and write those of a consumer
//
// # Rights
//
//	GET /brokers                                             nothing
//	GET /topics                                              nothing; lists the topics with Describe
//	GET /topics/{topic}                                      Describe on topic; to see configs, DescribeConfigs, too
//	GET /topics/{topic}/partitions                           Describe on topic
//	GET /topics/{topic}/partitions/{partition}               Describe on topic
//	GET /topics/{topic}/partitions/{partition}/offsets       Describe on topic
//	POST /topics/{topic}                                     Write on topic; to create it, Create, too
//	POST /topics/{topic}/partitions/{partition}              Write on topic
//	POST /events/{topic}                                     Write on topic; to create it, Create, too
//	GET /events/{topic}                                      Read on topic
//	POST /consumers/{group}                                  Read on group
//	DELETE /consumers/{group}/instances/{consumer}           Read on group
//	GET /consumers/{group}/instances/{consumer}/subscription Read on group
//	POST /consumers/{group}/instances/{consumer}/subscription Read on group
//	DELETE /consumers/{group}/instances/{consumer}/subscription Read on group
//	GET /consumers/{group}/instances/{consumer}/records      Read on group and on its topics
//	GET /consumers/{group}/instances/{consumer}/offsets      Describe on group and on its topics
//	POST /consumers/{group}/instances/{consumer}/offsets     Read on group and on its topics
//	GET /consumers/{group}/instances/{consumer}/assignments  Read on group
//	POST /consumers/{group}/instances/{consumer}/assignments Describe on group and on its topics
//	POST /consumers/{group}/instances/{consumer}/positions   Read on group and on its topics
//	POST /consumers/{group}/instances/{consumer}/positions/beginning Read on group and on its topics
//	POST /consumers/{group}/instances/{consumer}/positions/end Read on group and on its topics
//	GET /openapi.json                                        nothing
package rest
