package spellings

// CommandAliases has the names under which rpk, Kafka's scripts and the shell know a command. The help does not list them.
var CommandAliases = map[string]string{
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
