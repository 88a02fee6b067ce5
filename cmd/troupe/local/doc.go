// Package local is `troupe local`: it runs the nodes of one cluster, or of two linked ones, as child processes on this machine.
package local
