// Package audit writes a line to the node's log for each administrative change that a client makes, in any protocol.
//
// The line has the client's principal and address, the action, the resource and the outcome. It is written by the node that has accepted
// the request, where the operation ends, before the response that reports this, and at every log level. It never has a secret, nor the
// text of an error, which can quote input.
//
// Most lines are recorded in an actor's callback, so recording never blocks (actors/logqueue). The response is put off instead.
//
// Most changes are requests to the controller or to a group's coordinator. requests.go describes these, so their lines are the same in
// all protocols: admin.DecideFor calls it for the controller's. The few others build a Change themselves. test/guards sends every API,
// subject and route, and fails for a change that leaves no line.
//
// A change that was made, or may have been, always gets its line. Those that failed pass a Limiter. A denied request never gets here:
// gateway/auth logs it. What a node does by itself, as a link does, has no client and no line.
package audit
