// Package certs keeps the certificates of a node, and finds out whether they will still work at the next connection or start. Open
// connections would hide that until they break.
//
// set.go has the stores of all listeners, trust.go tries reloaded certificates on the other nodes, and hosts.go compares them with the
// hosts and chains that clients expect. actors/network/certificates reads and reloads the files.
package certs
