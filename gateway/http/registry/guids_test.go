package registry

import (
	"crypto/md5"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

func guidFor(hashed string) schemaid.GUID { return md5.Sum([]byte(hashed)) }

func TestGUIDIsThatOfConfluentsRegistry(t *testing.T) {
	for want, v := range map[string]catalog.Version{
		"text":                   {MD5: "x"},
		"textNs\x00\x00\x01\x02": {References: []schema.Reference{{Name: "N", Subject: "s", Version: 258}}},
		"text\x01\x01":           {Metadata: []byte(`{"tags":null}`), RuleSet: []byte(`{}`)},
		"text\x01fABgCa1.0bé\"st": {Metadata: []byte(`{"sensitive":["t","s"],"properties":{"b":"\u00e9\"","a":1.0},` +
			`"tags":{"g":["C"],"f":["B","A","B"]}}`)},
		"text\x01mdCONDITIONUPGRADETeNONEERROR\x01hideTRANSFORMWRITEREADENCRYPTPIIj2k1CLIENT": {RuleSet: []byte(`{"enableAt":"CLIENT",` +
			`"domainRules":[{"name":"hide","type":"ENCRYPT","tags":["PII"],"params":{"k":"1","j":"2"},"disabled":false}],"migrationRules":` +
			`[{"name":"m","doc":"d","kind":"CONDITION","mode":"UPGRADE","type":"T","expr":"e","onSuccess":"NONE","onFailure":"ERROR",` +
			`"disabled":true}]}`)},
		"": {MD5: "1B2M2Y8AsgTpgAmY7PhCfg=="},
	} {
		if v.Schema = "text"; catalog.GUIDOf(&v) != guidFor(want) {
			t.Errorf("got the GUID %v, want the MD5 of %q", catalog.GUIDOf(&v), want)
		}
	}
}

func TestClientsThatKnowGUIDsGetThem(t *testing.T) {
	r, body := direct(Options{}), bodyOf(`"int"`, "")
	want := `"guid":"` + guidFor(`"int"`).String() + `"`
	for _, header := range []string{"Confluent-Accept-Unknown-Properties", "Confluent-Client-Version", "Other"} {
		for _, request := range []string{"POST /subjects/s/versions", "POST /subjects/s", "GET /subjects/s/versions/1?format=resolved",
			"GET /schemas/ids/1", "GET /schemas"} {
			method, path, _ := strings.Cut(request, " ")
			w, q := httptest.NewRecorder(), httptest.NewRequest(method, path, strings.NewReader(body))
			q.Header.Set(header, "true")
			if r.ServeHTTP(w, q); w.Code != 200 || strings.Contains(w.Body.String(), want) != (header != "Other") {
				t.Errorf("%s with the header %s: got %d %s, want %s only for Confluent's", request, header, w.Code, w.Body, want)
			}
		}
	}
}

func TestGUIDFindsItsSchema(t *testing.T) {
	topic := &memory{}
	n, path := serve(t, topic), "/schemas/guids/"+guidFor(`"int"`).String()
	n.want("GET", path, "", 404, `{"error_code":40403`)
	n.want("GET", "/schemas/guids/x", "", 404, `{"error_code":40403`)
	n.want("GET", path+"/ids", "", 200, "[]")
	for _, subject := range []string{":.c:a", "s-value", "t-value"} {
		n.has("POST", "/subjects/"+subject+"/versions", bodyOf(`"int"`, ""), 200)
	}
	n.has("DELETE", "/subjects/s-value", "", 200)
	n.has("GET", strings.ReplaceAll(path, "-", ""), "", 200, `"schema":"\"int\""`)
	n.want("GET", path+"/ids", "", 200, `[{"context":".","id":2},{"context":".c","id":1}]`)
	n.has("POST", "/subjects/:.c:b/versions", bodyOf(`"long"`, references("N a 1")), 200)
	n.has("GET", "/schemas/guids/"+guidFor("\"long\"Na\x00\x00\x00\x01").String(), "", 200, `"subject":":.c:a"`)

	as := users(t, topic, rule("ann", msg.ReadOperation, "s"))
	as("ann").want("GET", path+"/ids", "", 200, `[{"context":".","id":2}]`)
	as("bob").want("GET", path, "", 403, `{"error_code":40301`)
	as("bob").want("GET", path+"/ids", "", 403, `{"error_code":40301`)

	store := directOn(topic).store
	if err := store.Refresh(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"t": true, "s": false, "other": false} {
		if got := store.Allows(msg.SchemaUse{Topic: name, Rule: msg.SchemaOfTopic, GUID: guidFor(`"int"`)}); got != want {
			t.Errorf("topic %s: got allowed %v, want %v", name, got, want)
		}
	}
}
