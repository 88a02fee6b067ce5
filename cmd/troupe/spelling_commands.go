package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// commandAliases has the names under which rpk, Kafka's scripts and the shell know a command. The help does not list them.
var commandAliases = map[string]string{
	"topic": "topics", "topic list": "ls", "topic delete": "rm remove", "topic alter": "alter-config", "topic describe": "info",
	"group": "groups", "group list": "ls", "group delete": "rm remove",
	"queue": "queues", "queue list": "ls", "queue delete": "rm remove",
	"cluster status": "info metadata describe",
	"partition":      "partitions",
	"txn":            "transaction transactions", "txn list": "ls",
	"user": "users", "user list": "ls", "user add": "create", "user remove": "rm delete", "user password": "update",
	"acl": "acls", "acl list": "ls", "acl add": "create", "acl remove": "rm delete", "acl refused": "denied",
	"quota": "quotas", "quota list": "ls describe", "quota remove": "rm delete",
	"token": "tokens", "token list": "ls describe", "token end": "expire",
}

const (
	deleteRecordsAdvice = "use `troupe topic delete-records TOPIC[:PARTITION] --before POSITION`"
	deleteOffsetsAdvice = "use `troupe group delete-offsets GROUP --topic TOPIC`"
)

// commandAdvice is for the commands of rpk whose arguments or effects differ from those of ours.
var commandAdvice = map[string]string{
	"topic add-partitions":   "use `troupe topic alter TOPIC --partitions N`, where N is the new total",
	"topic describe-storage": "use `troupe topic describe TOPIC`",
	"topic trim-prefix":      deleteRecordsAdvice,
	"topic trim":             deleteRecordsAdvice,
	"group offset-delete":    deleteOffsetsAdvice,
	"group seek":             "use `troupe group reset GROUP --to POSITION --execute`; a number is an offset there, not a timestamp",
	"cluster health":         "use `troupe cluster status`, or in scripts `troupe cluster check HOST:PORT`",
	"cluster logdirs":        "`troupe cluster status` shows the bytes of each node, and `troupe topic list` those of each topic",
	"cluster maintenance":    "use `troupe cluster drain NODE` and `troupe cluster undrain NODE`",
	"cluster partitions":     "use `troupe partition describe`, `troupe cluster move` and `troupe cluster balance`",
	"cluster quotas":         "use `troupe quota`",
	"cluster txn":            "use `troupe txn`",
	"quota alter":            "use `troupe quota set` and `troupe quota remove`",
	"acl user":               "use `troupe user`",
	"security":               "use `troupe user` and `troupe acl`",
	"container":              "`troupe local` runs a cluster on this machine",
	"redpanda":               "`troupe serve` runs a node, and `troupe cluster decommission NODE` removes one",
	"start":                  "`troupe serve` runs a node, and `troupe local` a cluster on this machine",
	"profile":                "keep the connection in a file for --client-config, or in TROUPE_BOOTSTRAP and its siblings",
}

// pathOf returns the name of a command without that of the program: "topic list", and "" for the root.
func pathOf(c *cobra.Command) string {
	_, path, _ := strings.Cut(c.CommandPath(), " ")
	return path
}
