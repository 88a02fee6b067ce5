// Package cli has what all commands share, and imports none of them.
//
// A Shell has the input, output and environment of one invocation. Remote has the flags with which a command connects by Kafka's protocol,
// and Operator adds those for a node's HTTP listener, which it checks to belong to the same cluster. Table and PrintJSON print results, and
// Printable keeps other users' text from controlling the terminal. Misusef and ExitError decide the exit code.
//
// A helper belongs here only if it concerns no single noun of the command line.
package cli
