// Package endpoint converts between HOST:PORT and msg.Endpoint, and determines the address that a listener advertises to clients
// and to other nodes.
package endpoint
