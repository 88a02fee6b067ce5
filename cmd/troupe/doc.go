// Command troupe is the broker and its command line. It runs a node, manages topics, groups and the cluster, produces
// and consumes records, shows the contents of log files, and simulates clusters.
//
// Every setting of a node has the same name as a flag, as an environment variable and as a key of the configuration
// file. Errors say what to do about them. When a node serves clients, it prints one line on standard output;
// everything else that it reports goes to standard error.
//
// This package has the commands: their flags, the requests that they send, and how they evaluate and print the responses. It also
// combines flags, variables and the file into a node's settings (settings.go), tunes the process for serve, and runs the nodes of a
// local cluster (local.go).
//
// The commands and flags of rpk, kcat and Kafka's scripts are mapped to ours by the tables in spelling_*.go. help.go lays out the help.
// Under the name of such a script, the program is that script (kafka_scripts.go, kafka_server.go).
//
// Files are parsed by the packages below this one, which know no commands: input, settingsfile, clientconfig and offsetsfile. The
// parts of a node are put together by cmd/node. Imports and backups are done by gateway/mirror/importer and gateway/mirror/backup.
package main
