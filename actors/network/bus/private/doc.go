// Package private gives access to the private fields of nats-server that Troupe needs. They are all resolved when the program starts.
// If a program is built with a version that lacks one, NewServer fails and names it, so no other code has to expect that.
//
//	fields.go  the list
//	lookup.go  finds them, and reads them
package private
