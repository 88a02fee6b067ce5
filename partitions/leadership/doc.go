// Package leadership decides for one replica whether it may serve as the leader, whether it may vote, whether it needs ticks, and when it
// gives way. Core is pure. Package replica owns the log, raft's Ready and the order of campaigns, and passes events to it. The times are in
// actors/msg/timing.go.
//
// It must never let two replicas hold a lease at the same time. Other goroutines may use Promises and the lease.
//
// # The rule
//
// A leader gives way if a majority without it does better. If all suffer alike, it stays.
//
//	the leader                            the others do better if                         it then
//	is on a sick node                     one is fit and caught up                        transfers (health.go)
//	needs a faulty path for its lease     they have sound paths between them              resigns (resign.go)
//	gets no entry acknowledged            they are fit, keep up, and don't stall either   resigns
//
// Three cases need no comparison, since the leader can't make one: its process ends, its links break (loss.go), or its actor is stuck
// (support.go). The followers' promises then end, and they elect a leader if they can.
//
// Followers that have promised and are merely late don't depose their leader while they are in the ISR. So overload causes no election.
// A leader without such a majority steps down by raft's quorum check. A node that has given way is on probation: it campaigns last, and
// gets no transfers, so a stall that follows the leader does not drive it around the nodes. A leader without a lease serves nothing, so it
// gives way even to nodes on probation. A wrong judgement costs an election, and nothing else.
//
// # States
//
//	leader     Ticking ── a majority has promised, nobody is overdue ──▶ Tickless ── a member needs heartbeats ──▶ Ticking
//	           Ticking or Tickless ── it resigns, outside of a transfer ──▶ AwaitingTurn
//	follower   Ticking ── it consents ──▶ Promised ── a later round or term ──▶ Ticking
//	                                      Promised ── a release, or the session ends ──▶ Ticking, or if it is idle:
//	                                                  AwaitingTurn ── its turn, or a message ──▶ Ticking
//
// Any replica without a leader may also be made to await its turn, if many others on its node have none.
//
// Until a starting node knows that its cluster has metadata.ServingLevel, there are no promises, so its metadata log ticks.
//
// The scripts in testdata show these transitions, and the rule.
//
// # Fortification
//
// A leader asks each caught-up, directly linked follower for a promise, in a heartbeat that names its term, the number of its round,
// and the link's session. A follower that consents replicates as before, but neither ticks, campaigns nor votes. So the pongs of that
// session can renew the lease, and a lost message can only delay an election.
//
//	a promise ends with                  the leader before that                 the follower then
//	its session                          gets no pong to a later ping           waits for a lease's length, or PeerGone
//	a release, as the leader is stuck    has stopped counting pings             waits for a lease's length
//	a release, as it no longer leads     has ended its lease                    campaigns
//	a heartbeat with a higher number     has stopped counting pings             ticks, with a whole election timeout left
//	a leader of a higher term            has lost its majority                  follows that one
//
// Every electing majority includes the leader, which ends its lease before it votes, or a supporter of the lease. The number rises
// with each release, change of members, and beginning or end of a transfer, and outdated heartbeats and consents are ignored. Nothing is
// stored, since a new process has new sessions. promise_model_test.go explores all states of a small model of this.
//
// # What a lease assumes
//
// A leader answers for offsets only while its lease lasts, and no other leader is elected before the lease has expired:
// a follower neither campaigns nor votes for as long as a leader may count on one of its answers (renew.go,
// loss.go). This assumes of a node that
//
//   - its monotonic clock continues while the process is stopped, and never runs a tenth faster or slower than another
//     node's. The clock may stop while the machine is suspended, or a virtual machine is paused: such a leader can
//     answer from an old lease when it resumes, until it notices that its links are broken, or for as long as the lease
//     had left;
//   - Core.PeerGone is called only if the node's process has ended, or nothing came from it for longer than a lease. That is
//     why leases and msg.LinkTimeout derive from one value, msg.Tick.
//
// Nothing is assumed of the network, nor of anything that answers in a node's place: a link that breaks, and
// connections that are refused, reset or closed, only start the wait for the end of the lease.
//
// # Files
//
//	core.go       the states, and what a tick, a message and a new term do
//	followers.go  what a leader knows of the other members, and which are in sync; voters.go counts majorities
//	lease.go      the lease as readers see it; renew.go renews it by heartbeats, whose format is in heartbeat.go
//	fortify.go    a leader asks for promises; support.go is the lease that they give
//	promise.go    the follower's part; promise_record.go is what outlasts a Core
//	tickless.go   when a fortified leader does without ticks; notices.go is what it sends instead of heartbeats
//	resign.go     the comparison of paths and progress; health.go that of nodes, and backlog.go times commits
//	transfer.go   what a leadership transfer does to the lease
//	loss.go       how long a follower waits after it has lost its leader
//	links.go      what a replica knows of its node's links
package leadership
