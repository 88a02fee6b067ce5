// Package propagation lets a client of Kafka's protocol wait until all nodes know a change that it has made.
//
// A node acknowledges a change when it has applied it, and the other nodes follow some milliseconds later. The client's next request may go
// to any of them. So the functions here ask every node the same question until all give the same answer, which is then that of the node
// that has acknowledged the change.
//
// They never fail, since the change has been made, and need no controller. A node that returns an error is left out, and one that hangs
// or stays behind costs a second. The SDK and the commands share the package.
package propagation
