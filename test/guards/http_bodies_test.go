//go:build e2e

package guards

import (
	"fmt"
	"strconv"
)

var (
	// noBody is for the routes that read none. They get the generic inputs, as all do.
	noBody = bodies{}

	partitionLists = bodies{
		"empty":    `{"partitions":[<{},>{}]}`,
		"distinct": `{"partitions":[<{"topic":"guarded","partition":@},>{"topic":"guarded","partition":0}]}`,
	}
	offsetLists = bodies{
		"empty":    `{"offsets":[<{},>{}]}`,
		"distinct": `{"offsets":[<{"topic":"guarded","partition":@,"offset":0},>{"topic":"guarded","partition":0,"offset":0}]}`,
	}
	recordLists = bodies{
		"empty": `{"records":[<{},>{}]}`, "values": `{"records":[<{"value":0},>{"value":0}]}`, "value": `{"records":[{"value":[<0,>0]}]}`,
		"headers": `{"records":[{"value":0,"headers":[<{"key":""},>{"key":""}]}]}`, "unknown members": `{"records":[{<"@":0,>"value":0}]}`,
		"events": `{"events":[<{},>{}]}`, "headers of an event": `{"events":[{"value":0,"headers":{<"@":"",>"a":""}}]}`,
		"avro": `{"value_schema":` + strconv.Quote(`{"type":"array","items":{"type":"record","name":"R","fields":[`+
			`{"name":"a","type":"int","default":0}]}}`) +
			`,"records":[{"value":[<{},>{}]}]}`,
		"jsonschema": `{"value_schema":` + strconv.Quote(`{"uniqueItems":true}`) + `,"records":[{"value":[<[@],>0]}]}`,
		"protobuf": `{"value_schema":` + strconv.Quote(`syntax="proto3";message M{repeated M m=1;}`) +
			`,"records":[{"value":{"m":[<{},>{}]}}]}`,
	}
	compatibility = bodies{"level": `{"compatibility":"<x>"}`}
	mode          = bodies{"mode": `{"mode":"<x>"}`}
	acl           = `{"resource":2,"pattern":3,"name":"@","principal":"User:@","host":"*","operation":2,"permission":3}`
)

// schemas are the bodies of the registry's routes that take a schema.
var schemas = func() bodies {
	all := bodies{"references": `{"schema":"\"string\"","references":[<{"name":"@","subject":"guarded-value","version":1},>` +
		`{"name":"0","subject":"guarded-value","version":1}]}`,
		"metadata": `{"schema":"\"string\"","metadata":{"properties":{<"@":"",>"a":""}}}`,
		"rules":    `{"schema":"\"string\"","ruleSet":{"domainRules":[<{"name":"r@","type":"T"},>{"name":"r","type":"T"}]}}`,
	}
	for kind, templates := range map[string]bodies{
		"AVRO": {
			"avro fields":  `{"type":"record","name":"R","fields":[<{"name":"f@","type":"int"},>{"name":"f","type":"int"}]}`,
			"avro symbols": `{"type":"enum","name":"E","symbols":[<"s@",>"s"]}`,
		},
		"JSON": bodies{
			"subschemas": `{"anyOf":[<{},>{}]}`,
			"numbers":    `{"properties":{<"@":{"minimum":1e999999},>"p":{}}}`,
			"patterns":   `{"properties":{<"@":{"pattern":"^[\\p{L}\\p{N} ]{1,255}@$"},>"p":{}}}`,
			// This one is far below all limits, and happens by accident.
			"ordinary patterns": string(expand(`{"properties":{<"@":{"type":"string","pattern":"^[\\p{L}\\p{N} ]{1,@}$"},>"p":{}}}`, 33<<10)),
		}.withPatterns(`{"pattern":%s}`),
		"PROTOBUF": {"protobuf messages": `syntax="proto3";<message M@{}>`, "protobuf statements": `syntax="proto3";message M{}<;>`},
	} {
		for name, schema := range templates {
			all[name] = fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, kind, schema)
		}
	}
	return all
}()

// httpBodies has the most expensive bodies of each route. A route that may have a body must be here.
var httpBodies = map[string]bodies{
	"POST /admin/topics/{topic}/release":                     noBody,
	"POST /admin/partitions/{topic}/{number}/release":        noBody,
	"POST /admin/storage/replace":                            noBody,
	"POST /admin/storage/adopt":                              noBody,
	"POST /admin/backup":                                     noBody,
	"POST /admin/balance":                                    noBody,
	"POST /admin/logs/verify":                                noBody,
	"POST /admin/metadata/recover-unsafe":                    noBody,
	"POST /admin/nodes/{id}/decommission":                    noBody,
	"POST /admin/nodes/{id}/drain":                           noBody,
	"POST /admin/nodes/{id}/undrain":                         noBody,
	"POST /admin/partitions/{topic}/{number}/recover-lost":   noBody,
	"POST /admin/topics/{topic}/replication-factor":          noBody,
	"POST /admin/partitions/{topic}/{number}/recover-unsafe": noBody,
	"POST /admin/groups/{group}/purge":                       noBody,
	"POST /admin/transactions/{id}/abort":                    noBody,
	"POST /admin/links/{link}/{action}": {
		"points": `{"handover":{"topics":[<{},>{}]}}`, "ends": `{"handover":{"topics":[{"ends":[<0,>0]}]}}`, "topics": `{"topics":[<"",>""]}`,
	},
	"POST /admin/groups/{group}/redrive": {"ranges": `{"topic":"x","ranges":[<{},>{}]}`},
	"POST /admin/topics/{topic}/restore": {"configs": `{"source":"gone","configs":{<"@":"",>"a":""}}`},
	"POST /admin/topics/{topic}/fork": {
		"ends": `{"topic":"fork","ends":[<0,>0]}`, "configs": `{"topic":"fork","configs":{<"@":"",>"a":""}}`,
	},

	login:                      {"padded": `{"user":"admin","password":"` + passwordOf(admin) + `","x":[<{},>{}]}`},
	"POST /console/api/logout": noBody,
	"POST /console/api/openid": {"to": `{"to":"/<x>"}`},

	"POST /events/{topic}":                        {"value": `[<0,>0]`},
	"POST /topics/{topic}":                        recordLists,
	"POST /topics/{topic}/partitions/{partition}": recordLists,
	"POST /consumers/{group}":                     {"name": `{"name":"<x>"}`},
	"POST " + consumer + "/subscription":          bodies{"topics": `{"topics":[<"@",>"0"]}`}.withPatterns(`{"topic_pattern":%s}`),
	"POST " + consumer + "/assignments":           partitionLists,
	"GET " + consumer + "/offsets":                partitionLists,
	"POST " + consumer + "/offsets":               offsetLists,
	"POST " + consumer + "/positions":             offsetLists,
	"POST " + consumer + "/positions/beginning":   partitionLists,
	"POST " + consumer + "/positions/end":         partitionLists,

	takeRoute:                                noBody,
	"POST /queues/{group}/accept/{receipt}":  noBody,
	"POST /queues/{group}/release/{receipt}": noBody,
	"POST /queues/{group}/reject/{receipt}":  noBody,
	"POST /queues/{group}/renew/{receipt}":   noBody,
	"POST /queues/{group}/return/{receipt}":  noBody,
	"POST /queues/{group}/ack":               jobAcks,

	"POST /subjects/{subject}":                                  schemas,
	"POST /subjects/{subject}/versions":                         schemas,
	"POST /contexts/{context}/subjects/{subject}/versions":      {"subschemas": schemas["subschemas"]},
	"POST /compatibility/subjects/{subject}/versions":           schemas,
	"POST /compatibility/subjects/{subject}/versions/{version}": schemas,
	"PUT /config":           compatibility,
	"PUT /config/{subject}": compatibility,
	"PUT /mode":             mode,
	"PUT /mode/{subject}":   mode,

	"POST /console/api/access/mode":               mode,
	"POST /console/api/access/quotas":             {"limits": `{"entity":{"user":"x"},"limits":{<"@":1,>"a":1}}`},
	"POST /console/api/access/rules":              aclLists("remove"),
	"POST /console/api/access/rules/preview":      aclLists("add"),
	"POST /console/api/access/tokens":             {"owner": `{"owner":"<x>"}`},
	"POST /console/api/access/tokens/{id}/renew":  noBody,
	"POST /console/api/access/users":              {"password": `{"name":"x","password":"<x>"}`, "name": `{"name":"<x>","password":"x"}`},
	"PUT /console/api/access/users/{name}":        {"password": `{"password":"<x>"}`},
	"POST /console/api/balance":                   noBody,
	"POST /console/api/leaders":                   noBody,
	"POST /console/api/nodes/{node}/decommission": noBody,
	"POST /console/api/nodes/{node}/drain":        noBody,
	"POST /console/api/nodes/{node}/undrain":      noBody,
	"POST /console/api/transactions/{id}/abort":   noBody,
	"POST /console/api/groups/{group}/offsets":    offsetLists,
	"POST /console/api/groups/{group}/redrive":    {"ranges": `{"topic":"x","ranges":[<{},>{}]}`},
	"POST /console/api/topics":                    {"settings": `{"name":"x","partitions":1,"replicas":1,"settings":{<"@":"",>"a":""}}`},
	"POST /console/api/topics/{topic}/cuts":       {"cuts": `{"cuts":[<{"partition":0,"before":0},>{"partition":0,"before":0}]}`},
	"POST /console/api/topics/{topic}/messages":   {"headers": `{"headers":[<{},>{}]}`, "value": `{"value":{"text":"<x>"}}`},
	"POST /console/api/topics/{topic}/partitions": {"count": `{"partitions":2000000000}`},
	"POST /console/api/topics/{topic}/settings":   {"settings": `{<"@":"",>"a":""}`},

	"POST /console/api/settings":                          {"settings": `{<"@":"",>"a":""}`},
	"POST /console/api/reassignments/{topic}/{partition}": {"replicas": `{"replicas":[<1,>1]}`},
}

func aclLists(field string) bodies {
	return bodies{field: `{"` + field + `":[<{},>{}]}`, "valid": `{"` + field + `":[<` + acl + `,>` + acl + `]}`}
}

// httpReads has the routes that read records, with the queries that make them do it in each way.
var httpReads = map[string]map[string]string{
	"GET /events/{topic}":          {"stored": "limit=1000", "stream": "from=earliest"},
	"GET " + consumer + "/records": {"stored": "timeout=60000"},
	"GET /console/api/topics/{topic}/messages": {
		"stored": "from=oldest&limit=1000", "newest": "limit=1000", "search": "from=oldest&find=text:absent",
	},
	"GET /console/api/topics/{topic}/messages/{partition}/{offset}":       {"stored": ""},
	"GET /console/api/topics/{topic}/messages/{partition}/{offset}/value": {"stored": ""},
	"GET /console/api/topics/{topic}/download": {
		"stored": "from=oldest&limit=100", "csv": "from=oldest&limit=100&format=csv", "excel": "from=oldest&limit=100&format=excel",
	},
}
