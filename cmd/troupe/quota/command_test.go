package quota

import (
	"strings"
	"testing"
)

func TestQuotaEntityMayHaveCommas(t *testing.T) {
	for text, want := range map[string]string{
		"user:ann, client-id:a":                "user ann|client-id a",
		"user:CN=ann,OU=billing,O=Example":     "user CN=ann,OU=billing,O=Example",
		`user:CN=Doe\, Ann,O=a:b,client-id:x`:  `user CN=Doe\, Ann,O=a:b|client-id x`,
		`user:"Doe, Ann",client-id:"a,ip:b,c"`: "user Doe, Ann|client-id a,ip:b,c",
		"user:ann,bob":                         "rejected",
		"user:CN=ann,clientid:x":               "rejected",
		"user:CN=ann,client-id=x":              "rejected",
		`user:"ann,client-id:x`:                "rejected",
	} {
		entity, err := limitedEntity(text)
		var parts []string
		for _, one := range entity {
			parts = append(parts, one.Type+" "+*one.Name)
		}
		if err != nil {
			parts = []string{"rejected"}
		}
		if got := strings.Join(parts, "|"); got != want {
			t.Errorf("%s: got %s (%v), want %s", text, got, err, want)
		}
	}
}
