package cli

const (
	deleteRecordsAdvice = "use `troupe topic delete-records TOPIC[:PARTITION] --before POSITION`"
	DeleteOffsetsAdvice = "use `troupe group delete-offsets GROUP --topic TOPIC`"
)

// CommandAdvice is for the commands of rpk whose arguments or effects differ from those of ours.
var CommandAdvice = map[string]string{
	"topic add-partitions":   "use `troupe topic alter TOPIC --partitions N`, where N is the new total",
	"topic describe-storage": "use `troupe topic describe TOPIC`",
	"topic trim-prefix":      deleteRecordsAdvice,
	"topic trim":             deleteRecordsAdvice,
	"group offset-delete":    DeleteOffsetsAdvice,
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
