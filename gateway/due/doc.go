// Package due has what nodes and clients share about delayed delivery: the headers with which a record says when it is due, and the
// cursor that says which records of a staging partition were delivered. docs/build/delays.md is the manual, gateway/broker/delay the
// scheduler.
package due
