// Command troupe is the broker and its command line. It runs a node, manages topics, groups and the cluster, produces and consumes records,
// shows the contents of log files, and simulates clusters.
//
// Each command of `troupe --help` is the package of that name below this one. Only `config` is in serve, and `import` in importing. Such a
// package has the flags, sends the requests and prints the responses, and its Command function builds it. This package only puts the
// commands together (commands.go), lays out the help (help.go), and turns errors into exit codes (main.go). Under the name of one of
// Kafka's scripts, the program is that script (kafka_scripts.go).
//
// All commands build on cli. Several share clusterview, configflag, schemaflag and position, and flagcheck and spellings apply to all.
// Files are parsed by packages that know no commands: input, settingsfile, clientconfig and offsetsfile. headroom sets how often a
// command collects its garbage.
//
// Tests of whole command lines are in this package, so that one test binary runs them.
package main
