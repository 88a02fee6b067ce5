// Package http is the HTTP endpoint: for operators with metrics, health, readiness, administration of the cluster, and
// profiles if they are enabled; for clients with the REST API (gateway/http/rest) and the schema registry (gateway/http/registry);
// for people with the sessions of their browsers (gateway/http/session).
// What happened to groups and transactions is found out by gateway/ops/explain.
//
// /healthz answers as long as the process lives, and /readyz says why a node does not serve clients. A slow or
// hostile client costs a bounded amount of resources. The package must not change the cluster except through the
// controller, and must not serve profiles that are not enabled. Clients log in as in the other protocols and have the same
// rights (login.go). While the cluster does not enforce rights, admin requests of other machines must not be accepted
// unless the node is configured to. Where Kafka clients have to authenticate, /admin and profiles need credentials in every mode, and
// connections without any hold nothing of the node's budget (reservation.go) and make room for new ones (listener.go). TLS can be
// required of all but the probes (plaintext.go). A node whose users and ACLs are stale serves only probes and metrics (stale.go).
// One that is starting calls no credentials wrong, and denies nothing, but responds with 503 (starting.go).
// One without file descriptors for another client closes an idle connection (idle.go), or else serves only probes, metrics and /admin on
// new connections (overflow.go).
//
// No principal takes all connections (shares.go).
//
// # The admin API
//
// The commands of troupe use these routes. Those that take long are repeated, or polled, until they are done.
//
// POST /admin/backup requests a restore point. Its response has a number in "since". Repeat the request with ?since=NUMBER every second
// until the response has "point". Until then, "uploaded" and "partitions" show the progress, and "failures" grows with each failed
// attempt, whose reason is in "failure".
//
// POST /admin/topics/NAME/restore begins to create the topic NAME from a restore point. Its JSON body has "source", and optionally "at",
// "configs", "allow_gaps", "skip_acls" and "groups". GET on the same path and node returns the progress until "done" is true, or the error.
// The node gives up after a minute without such a request. With "groups", the last response lists the groups with their offsets and
// configs, for the client to set.
//
// GET /admin/storage has the "id" of the object store and "marker_missing". POST /admin/storage/replace replaces an unused store.
// GET /admin/storage/deletion returns the reason for a suspension in "suspended", and with ?check it first looks for new claims.
// POST /admin/storage/adopt resumes deletion. With ?reason=TEXT, it does so only if that is still the reason.
//
// GET /admin/groups/GROUP/queue returns the states of a queue's jobs, with "expiring", "lost", and the first 100 bytes of each partition's
// "blocked_key". POST to purge finishes all jobs. POST to redrive sends dead letters back for about a second. To republish them, begin with
// the body {"republish": true}. For the letters of the SDK's DeadLetter, begin with "dead_letter_topic", and perhaps "retry_topic". Send
// "next" of each response as the body of the following request, until "remaining" is 0. If a response has "waiting", pause first.
//
// GET /admin/balance/status returns whether the balancer is paused, and up to ten obstacles for each node. GET /admin/balance/plan returns
// the dry run, without the moves that need space which other moves free. POST /admin/balance balances now, and is rejected during a pause.
// The routes that end in release hand placed partitions back to the balancer, and replication-factor takes ?to=N.
//
// GET /admin/lost-partitions lists the lost partitions, and recover-lost starts one empty, without aborting any transactions.
// A partition's recover-unsafe?node=NODE recovers it from one replica. If a majority of the replicas is on running nodes, it first waits
// until no partition has elected a leader for 10 s. After 12 s it fails without a change, and can be repeated.
//
// # Rights
//
// If the cluster enforces ACLs (authorizer.mode), a client needs these rights. A refusal does not depend on whether the resource
// exists. Those for schemas are in docs/reference/permissions.md, those for records in docs/reference/rest-api.md.
//
//	GET /healthz                                             nothing
//	GET /readyz                                              nothing; for details, Describe on cluster
//	GET /metrics                                             Describe on cluster (or a place in metrics.scrapers)
//	GET /console/api/session                                 nothing
//	POST /console/api/login                                  nothing
//	POST /console/api/logout                                 nothing
//	POST /console/api/openid                                 nothing
//	GET /console/api/openid/callback                         nothing
//	/debug/pprof/                                            Alter on cluster
//	POST /admin/metadata/recover-unsafe                      Alter on cluster
//	POST /admin/logs/verify                                  Alter on cluster
//	POST /admin/topics/{topic}/fork                          Read on topic and Create on the new one; for a restore, the latter
//	POST /admin/topics/{topic}/restore                       Alter on cluster
//	POST /admin/links/{link}/{action}                        Alter on cluster
//	GET /admin/topics/{topic}/restore                        Alter on cluster
//	GET /admin/nodes                                         Describe on cluster
//	GET /admin/faults                                        Describe on cluster
//	POST /admin/nodes/{id}/drain                             Alter on cluster
//	POST /admin/nodes/{id}/undrain                           Alter on cluster
//	POST /admin/nodes/{id}/decommission                      Alter on cluster
//	POST /admin/backup                                       Alter on cluster
//	POST /admin/balance                                      Alter on cluster
//	GET /admin/balance/status                                Describe on cluster
//	GET /admin/balance/plan                                  Alter on cluster
//	GET /admin/storage                                       Describe on cluster
//	POST /admin/storage/replace                              Alter on cluster
//	GET /admin/storage/deletion                              Describe on cluster
//	POST /admin/storage/adopt                                Alter on cluster
//	POST /admin/topics/{topic}/release                       Alter on cluster
//	POST /admin/partitions/{topic}/{number}/release          Alter on cluster
//	GET /admin/partitions/{topic}/{number}                   Describe on topic
//	POST /admin/partitions/{topic}/{number}/recover-unsafe   Alter on cluster
//	POST /admin/partitions/{topic}/{number}/recover-lost     Alter on cluster
//	GET /admin/lost-partitions                               Describe on cluster
//	POST /admin/topics/{topic}/replication-factor            Alter on cluster
//	GET /admin/groups/{group}/why                            Describe on group (and on its topics)
//	GET /admin/transactions/{id}/why                         Describe on transactional id (to see its topics, on them, too)
//	POST /admin/transactions/{id}/abort                      Write on transactional id
//	GET /admin/links                                         Alter on cluster
//	GET /admin/links/{link}                                  Alter on cluster
//	GET /admin/acls/refused                                  Describe on cluster
//	GET /admin/top                                           Describe on cluster
//	GET /admin/groups/{group}/queue                          Describe on group (to see its topics, on them, too)
//	POST /admin/groups/{group}/redrive                       Read on group (and on its topics and its dead-letter topic)
//	POST /admin/groups/{group}/purge                         Read on group (and on its topics)
package http
