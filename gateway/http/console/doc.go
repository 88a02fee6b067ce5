// Package console is the web console: pages below /console/ that show and change the cluster, and the JSON which they need
// below /console/api/.
//
// The pages are plain HTML, CSS and JavaScript modules in assets, embedded in the binary and changed without a build step.
// lit-html draws them, so text from records, keys and names is never interpreted. A strict Content-Security-Policy forbids
// everything that the node itself did not serve.
//
// The API belongs to the pages of the same release and may change with them: programs should use Kafka's protocol, the REST
// API (gateway/http/rest) or the schema registry. Its handlers act in the name of the client who has logged in: over Kafka's protocol
// (gateway/kafka/inprocess) for administration, and through gateway/broker for records. So ACLs, quotas and messages are those of
// the other protocols. Handlers for which Kafka's protocol has no request, such as the explanations of groups and transactions, check
// the rules of gateway/broker/rights themselves. Kafka requests within the process reserve no memory, so handlers do that for them
// (gateway/http/guard). Records are written as they are decoded, and never held as a whole response.
//
// A record's schema is looked up in the registry's default context, in the context that has the topic's subject, or in the one that the
// parameter context names. The parameters key_format and value_format say how to read keys and values without a schema: as text, json,
// hex, the 16 bytes of a uuid, or a big-endian short, integer, long, float or double.
//
// Reading order: console.go, request.go, assets.go, then a file for each subject, and search, which finds messages; in assets
// main.js, page.js, api.js (requests and their deadline), refresh.js (the age of data) and ui.js, dialog.js (the rules of all
// dialogs), then the pages.
package console
