package rest

import "testing"

func TestOnlyObjectsAndArraysCountAsJSONBesideAnUnusableSchema(t *testing.T) {
	for payload, want := range map[string]bool{`{"a":1}`: true, "[1]": true, "6": false, "\n6": false, `"a"`: false, "": false} {
		if got := beginsAsDocument([]byte(payload)); got != want {
			t.Errorf("%q: got %v, want %v", payload, got, want)
		}
	}
}
