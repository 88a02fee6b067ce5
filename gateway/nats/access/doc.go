// Package access lets NATS clients log in, and lets each do only what it has the rights for (gateway/auth).
//
// A NATS message doesn't say who published it. So every principal gets a NATS account of its own at each address that it
// connects from and for each set of groups that its tokens name, on a server for clients that log in (server.LoginServer). This package
// has a connection in each account.
// What arrives on that connection is from that principal. Other clients share no subjects with the account: whatever they
// subscribe to, they receive no answer that is meant for it.
//
//	login.go      verifies logins, and ends them when they are no longer valid
//	account.go    opens an account for the first client of a principal, and closes it after the last one has left
//	requests.go   decides about each message before anything is looked up, and passes it on
//	admission.go  lets fetches with large responses take turns
//	answers.go    passes answers and records on to the account that they are for
//	responses.go  ends a response with an error once a part of it is lost or held back
//	publisher.go  names the principal of published messages to their leaders, which may pause its connections
//	quotas.go     charges what clients read outside of groups, and refuses it when their quota is used up
//	tails.go      subscribes to the tails that clients subscribe to, and passes their records on
//	tails_pace.go lets the node send a tail no faster than its subscribers' server copies it
//	stop.go       has the steps of a node's stop
//
// Requests to groups, fetches and administration go to gateway/nats/consume and operate directly. Published messages go
// through the node's own NATS server to gateway/nats/publish, on this node or on the leader's, like those of clients that did
// not have to log in. Answers come back on subjects that begin with the account's inbox, and end with the subject that the
// client has named. Those of gateway/nats/consume on this node bypass its server (Options.Divert), and are checked like all others.
// Accounts exist only on the node that a client is connected to.
package access
