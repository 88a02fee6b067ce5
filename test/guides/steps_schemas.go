package guides

import (
	"github.com/troupe/troupe/test/manual"
)

// useRegistry gives the setting to the command line, which reads it as Confluent's serializers do.
func useRegistry(r *reader, e manual.Example) {
	r.Run(r.t, "env -u TROUPE_REGISTRY -u TROUPE_OPERATOR troupe schema list --client-config "+r.Save(r.t, "client.properties", e.Text))
}

// addField returns a script that makes payment.avsc the first schema with one more field.
func addField(field string) string {
	return "jq '.fields += [" + field + "]' first.avsc > payment.avsc"
}

func giveDefault(r *reader, e manual.Example) {
	r.compare(e)
	r.Run(r.t, addField(`{"name": "currency", "type": "string", "default": "EUR"}`))
}

// importSchemas needs a cluster without schemas, as the page says. The page's cluster stands for the one that is left.
func importSchemas(r *reader, e manual.Example) {
	target := newReader(r.t, r.settings)
	target.Renames = append(target.Renames, "kafka:9092", r.Renamed("localhost:9092"))
	target.shell(e)
	target.Run(r.t, "troupe schema list | grep -E '^payments-value +2 +2 '")
}
