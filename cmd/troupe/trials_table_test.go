package main

// A trial is a valid use of a command. In its lines A and B stand for the targets, G for a group that reads their topics, EACH for each
// target that exists, and DIR for a directory. Each target is a topic with records, and a group that reads it.
type trial struct {
	line string
	// changes is false for a command that only shows its targets.
	changes bool
	// writes means that it can't be repeated, although the state does not show its effect.
	writes bool
	// AsAdmin means that it needs permissions that the usual user lacks.
	asAdmin bool
	// allOrNothing means that it checks all its targets before it changes one.
	allOrNothing bool
	// faults are the roles that B has in further runs.
	faults []role
	// lists means that the command shows A and B without naming them.
	lists bool
	// before are run by the super user. The output of shows belongs to the state.
	before []string
	shows  string
	// inTransaction gives each target an open transaction with its name.
	inTransaction bool
	// selectors are the flags that select, each with two alternatives that have different results. They are added to bare.
	bare      string
	selectors []string
}

var (
	anyFault   = []role{deniedRole, hiddenRole, absentRole, offlineRole}
	onlyAbsent = []role{absentRole}

	withACLs = []string{"acl add ann read --topic EACH --group EACH --transactional-id EACH " +
		"--delegation-token EACH --token-owner User:EACH"}
	withSchemas = []string{"schema register EACH DIR/string.avsc"}
	withQueue   = []string{"queue create EACH.jobs --topic EACH"}
	withDelay   = []string{"topic create EACH.staged -r 1 --set troupe.delay.target=EACH",
		"topic alter EACH --set troupe.delay.source=EACH.staged"}
	withToken = []string{"token create --owner User:EACH --renewer User:tester --out DIR/EACH"}

	aclSelectors = []string{"--topic A|--topic B", "--group A|--group B", "--transactional-id A|--transactional-id B",
		"--delegation-token A|--delegation-token B", "--token-owner User:A|--token-owner User:B", "|--cluster"}
)

// trials has the trial of each command, by its name.
var trials = map[string]trial{
	"topic create":         {line: "A.new B.new -r 1", changes: true, faults: []role{deniedRole, hiddenRole}},
	"topic delete":         {line: "A B", changes: true, faults: anyFault},
	"topic alter":          {line: "B --set retention.ms=30d", changes: true, faults: anyFault},
	"topic delete-records": {line: "A B --before end --accept-loss", changes: true, allOrNothing: true, faults: anyFault},
	"topic fork":           {line: "B B.new", changes: true, faults: []role{deniedRole, hiddenRole, absentRole}},
	"topic backup":         {line: "B --to DIR/backup", asAdmin: true, writes: true, faults: onlyAbsent},
	"topic restore": {line: "DIR/B --as B.new", changes: true,
		before: []string{"topic backup EACH --to DIR/EACH"}, faults: []role{deniedRole}},
	"topic describe": {line: "A B", faults: anyFault},
	"topic list":     {lists: true, faults: []role{offlineRole}},
	"topic delayed":  {line: "B", before: withDelay, faults: []role{hiddenRole, absentRole}},
	"produce":        {line: "B", changes: true, faults: []role{deniedRole, hiddenRole, offlineRole}},
	"consume": {line: "B --until-end", faults: []role{deniedRole, hiddenRole, absentRole}, bare: "B --until-end",
		selectors: []string{"--from 1|--from 2", "--count 1|--count 2", "--last 2|--last 3", "--partition 0|--partition 1"}},
	"lookup": {line: "B.keys k", faults: []role{deniedRole, hiddenRole, absentRole},
		before: []string{"topic create EACH.keys -r 1 --set conditional.writes=key", "produce EACH.keys --key k"}},

	"group list": {lists: true, faults: []role{offlineRole},
		selectors: []string{"--state empty|--state stable", "--type classic|--type share"}},
	"group describe": {line: "A B", faults: anyFault},
	"group why":      {line: "B", faults: []role{hiddenRole, absentRole}},
	"group delete":   {line: "A B", changes: true, faults: anyFault},
	"group reset": {line: "G --topic A --topic B --to end --execute", changes: true, allOrNothing: true, faults: anyFault,
		bare: "G --execute", selectors: []string{"--topic A|--topic B",
			"--to 2|--to 3", "--by 1|--by 2", "--from-file DIR/2.csv|--from-file DIR/3.csv"}},
	"group delete-offsets": {line: "G --topic A --topic B", changes: true, faults: anyFault},
	"group alter": {line: "B --set share.record.lock.duration.ms=45s", changes: true, shows: "group configs EACH",
		faults: []role{deniedRole, hiddenRole}},
	"group configs": {line: "B", faults: []role{hiddenRole}},

	"queue create":   {line: "B.jobs --topic B", changes: true, shows: "group configs EACH.jobs", faults: []role{deniedRole, hiddenRole}},
	"queue delete":   {line: "B.jobs", changes: true, before: withQueue, shows: "group configs EACH.jobs", faults: anyFault[:3]},
	"queue describe": {line: "B.jobs", before: withQueue, faults: []role{hiddenRole, absentRole}},
	"queue list":     {lists: true, before: withQueue},

	"partition describe": {line: "A B", faults: anyFault},
	"partition elect":    {line: "A B", faults: []role{hiddenRole, absentRole}},
	"cluster move":       {line: "A B --to 2", changes: true, faults: []role{hiddenRole, absentRole}},
	"cluster status":     {},
	"cluster config":     {},
	"cluster log-level":  {},
	"cluster balance":    {line: "--dry-run"},

	"txn list": {lists: true, inTransaction: true,
		selectors: []string{"--state Ongoing|--state Empty", "--longer-than 1ms|--longer-than 1h", "|--producer-id 999999"}},
	"txn describe": {line: "A B", inTransaction: true, faults: []role{hiddenRole, absentRole}},
	"txn why":      {line: "B", inTransaction: true, faults: []role{hiddenRole, absentRole}},
	"txn abort": {line: "B --yes", changes: true, inTransaction: true, faults: []role{hiddenRole, absentRole}, bare: "B --yes",
		selectors: []string{"--partition A:0|--partition B:0", "--producer-id 1|--producer-id 2"}},

	"acl add": {line: "bob read --topic A --topic B", changes: true, bare: "bob read", selectors: aclSelectors[:2]},
	"acl remove": {line: "ann --topic A --topic B", changes: true, before: withACLs, faults: onlyAbsent, bare: "ann",
		selectors: aclSelectors[:2]},
	"acl list":    {line: "--topic A --topic B", before: withACLs, selectors: aclSelectors},
	"acl test":    {line: "ann read --topic B", before: withACLs, bare: "ann read", selectors: aclSelectors},
	"acl mode":    {},
	"acl refused": {},

	"user add":      {line: "B", changes: true},
	"user password": {line: "B", before: []string{"user add EACH"}, faults: onlyAbsent},
	"user remove":   {line: "B", changes: true, before: []string{"user add EACH"}, faults: onlyAbsent},
	"user list":     {lists: true, before: []string{"user add EACH"}},
	"quota set":     {line: "user:B producer_byte_rate=9", changes: true},
	"quota remove":  {line: "user:B producer_byte_rate", changes: true, before: []string{"quota set user:EACH producer_byte_rate=9"}},
	"quota list":    {lists: true, before: []string{"quota set user:EACH producer_byte_rate=9"}},
	"bounds set":    {line: "B partitions=9", changes: true},
	"bounds remove": {line: "B partitions", changes: true, before: []string{"bounds set EACH partitions=9"}, faults: onlyAbsent},
	"bounds list":   {lists: true, before: []string{"bounds set EACH partitions=9"}},
	"token create":  {line: "--out DIR/token", writes: true},
	"token list":    {lists: true, before: withToken},
	"token renew":   {line: "-- TOKEN", before: withToken},
	"token end":     {line: "-- TOKEN", writes: true, before: []string{"token create --renewer User:tester --out DIR/EACH"}},

	"schema register":          {line: "B DIR/string.avsc", changes: true, faults: []role{deniedRole, hiddenRole}},
	"schema check":             {line: "B DIR/string.avsc", before: withSchemas, faults: []role{hiddenRole}},
	"schema get":               {line: "B --json", before: withSchemas, faults: []role{hiddenRole, absentRole}},
	"schema list":              {line: "A B", before: withSchemas, faults: []role{hiddenRole, absentRole}},
	"schema references":        {line: "B", before: withSchemas, faults: []role{hiddenRole, absentRole}},
	"schema delete":            {line: "A B", changes: true, before: withSchemas, faults: anyFault[:3]},
	"schema compatibility get": {line: "A B", before: withSchemas, faults: []role{hiddenRole}},
	"schema compatibility set": {line: "A B --level FULL", changes: true, before: withSchemas, shows: "schema compatibility get EACH",
		faults: []role{deniedRole, hiddenRole}},
	"link list": {},
}

// quiet are the commands whose output need not repeat the name of their only target.
var quiet = []string{"topic delayed", "group configs", "schema references", "schema check", "partition elect"}

// untried has the commands without a trial, or their first words, with the reason. Those in unconnected need none.
var untried = map[string]string{
	"topic produce": "another name of produce", "topic consume": "another name of consume",
	"queue redrive": "another name of group redrive",
	"link":          "needs a second cluster: test/links", "migrate": "needs a second cluster: test/links",
	"import":        "needs a second cluster",
	"cluster drain": "changes every other trial's state", "cluster undrain": "needs a drained node",
	"cluster decommission": "changes every other trial's state", "cluster recover": "needs a lost quorum",
	"partition recover": "needs lost replicas", "cluster backup": "copies every other trial's topics",
	"storage restore": "needs a restore point", "storage adopt": "needs a restored cluster",
	"cluster doctor": "its exit code is a verdict", "log verify": "reads every other trial's topics",
	"top": "waits for five seconds of traffic", "perf": "is a load", "user import": "needs Kafka's metadata log",
	"group redrive": "needs dead letters", "queue purge": "needs workers", "streams reset": "needs an application",
}

// freeText has the flags for which no value is misspelt, in the form of takesEmpty.
var freeText = map[string]string{
	"--bootstrap": "an address", "--operator": "an address", "--registry": "an address", "--password-file": "unused with a token",
	"--out": "a new file", "--save-offsets": "a new file", "backup --to": "a new directory",
	"--as": "a new name", "--schema-context": "a new name",
	"--owner": "any principal", "--renewer": "any principal", "--token-owner": "any principal", "--member-of": "any group",
	"add --topic": "ACLs precede their resources", "add --group": "the same", "add --transactional-id": "the same",
	"add --delegation-token": "the same", "create --topic": "a new name", "consume --group": "a new name",
	"list --topic": "a filter", "list --group": "a filter", "list --transactional-id": "a filter", "list --delegation-token": "a filter",
	"remove --topic": "says that nothing matches", "remove --group": "the same", "remove --transactional-id": "the same",
	"remove --delegation-token": "the same",
	"--key":                     "any key", "--null": "any text", "--format": "any text",
}

// notCombined has the other flags of commands with trials. They say how a command works, are its only flag that selects, or
// are combined in a cheaper command with the same code.
var notCombined = `json timeout detail-timeout watch detach yes force accept-loss dry-run execute validate-only if-exists if-not-exists
	set set-topic unset partitions replication-factor configs internal all limit skip skip-schemas groups schema-context as at to cancel
	release pause resume node acks bytes-with-length compression delay deliver-at header if-end-offset if-key-absent if-key-offset
	input-format keep-partition key key-message key-schema key-separator max-batch-bytes message null schema whole decode follow until-end
	format read-committed readable skip-undecodable use-schema-registry key-encoding share keep-unfinished ordered delete-topics deny host
	prefix member-of new-password-file keep-tokens max-life out owner renewer normalize reference type version deleted id permanent global
	level group partition topic cluster transactional-id delegation-token token-owner before save-offsets`
