package main

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestEveryHTTPAPIReadsBodiesAlike(t *testing.T) {
	n := startConverting(t)
	// read is in the response to a body that was decoded.
	for _, api := range []struct{ route, body, read string }{
		{"POST /events/t", `{"city":"Köln"}`, "200 []"},
		{"POST /topics/t", `{"events":[{"key":"Köln","value":1}]}`, "200 []"},
		{"POST /consumers/g", `{"format":"köln"}`, "köln"},
		{"POST /queues/q/ack", `{"acks":[{"receipt":"Köln","outcome":"accept"}]}`, "receipt"},
		{"POST /subjects/s/versions", `{"id":1,"schema":"{\"type\":\"int\",\"doc\":\"Köln\"}"}`, "200 []"},
		{"PUT /config", `{"compatibilityGroup":"Köln"}`, "Köln"},
		{"PUT /mode/m", `{"mode":"Köln"}`, "422 []"},
		{"POST /console/api/topics/t/messages", `{"value":{"text":"Köln"}}`, "200 []"},
		{"POST /console/api/login", `{"user":"Köln"}`, "the cluster has no users"},
		{"POST /admin/topics/t/fork", `{"Köln":1}`, "unknown member Köln"},
		{"POST /admin/links/l/pause", `{"Köln":1}`, "unknown member Köln"},
	} {
		t.Run(api.route, func(t *testing.T) {
			n := converting{t, n.env}
			for _, c := range []struct {
				saved         encoding.Encoding
				charset, want string
			}{
				{unicode.UTF8, "", api.read},
				{unicode.UTF8, "; charset=ISO-8859-1", api.read},
				{unicode.UTF8BOM, "; charset=UTF-8", api.read},
				{charmap.Windows1252, "", "Latin-1"},
				{charmap.ISO8859_1, "; charset=ISO-8859-1", "Latin-1"},
				{unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "", "UTF-16"},
				{unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "; charset=UTF-16BE", "UTF-16"},
				{utf32.UTF32(utf32.BigEndian, utf32.UseBOM), "", "not UTF-8"},
			} {
				body, err := c.saved.NewEncoder().String("\r\n" + api.body + "\r\n")
				if err != nil {
					t.Fatal(err)
				}
				n.want(n.send(api.route, "application/json"+c.charset, body), c.want)
			}
			n.want(n.send(api.route, "application/json", "\x1f\x8b\x08"), "send it uncompressed")
		})
	}
	n.want(n.send("GET /schemas/ids/1", "", ""), "Köln")
	if got := n.consume("--json"); strings.Count(got, "Köln") != 9 || strings.Count(got, "\n") != 9 {
		t.Errorf("got %s, want three records with Köln from each of three routes", got)
	}
}
