package schemaflag

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// oneSchema is the transport to a registry whose subject t-value has one schema, with the id 1.
type oneSchema struct {
	rules  string
	isDown bool
}

func (r *oneSchema) RoundTrip(q *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case r.isDown:
		return nil, errors.New("the registry is down")
	case strings.HasSuffix(q.URL.Path, "/subjects"):
		fmt.Fprint(w, `["t-value"]`)
	default:
		fmt.Fprintf(w, `{"subject":"t-value","id":1,"version":1,"schema":"\"string\"","ruleSet":{"domainRules":[%s]}}`, r.rules)
	}
	return w.Result(), nil
}

func TestRunningProduceNoticesAnEncryptionRuleAndOutlastsItsRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, transport := t.Context(), &oneSchema{}
		registry, err := schemaclient.New(schemaclient.Config{URLs: "http://memory.invalid", Transport: transport})
		lines, records := Encoding{Value: EncodedPart{Name: "value", schema: "latest"}}, Reencoder{Registry: registry}
		if err := errors.Join(err, lines.load(ctx, registry, "t", nil)); err != nil {
			t.Fatal(err)
		}
		wantAfterAMinute := func(want string) {
			t.Helper()
			time.Sleep(time.Minute)
			for input, err := range map[string]error{
				"lines": lines.Encode(&client.Message{Value: []byte(`"a"`)}),
				"JSON":  records.CheckPlainText(ctx, "t-value", PartSchema{ID: schemaid.ID{Number: 1}}),
			} {
				if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
					t.Errorf("%s: got the error %v, want %q", input, err, want)
				}
			}
		}
		wantAfterAMinute("")
		transport.isDown = true
		wantAfterAMinute("")
		transport.isDown, transport.rules = false, `{"name":"hide","type":"ENCRYPT"}`
		wantAfterAMinute("has the ENCRYPT rule")
	})
}
