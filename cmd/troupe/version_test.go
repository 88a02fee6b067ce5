package main

import (
	"regexp"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/version"
)

func TestPlainBuildHasAVersionNumber(t *testing.T) {
	want := regexp.MustCompile(`^troupe v\d+\.\d+\.\d+\S*( revision \w+)? \(go.+, \w+/\w+\)$`)
	if got := version.ThisBuild().String(); !want.MatchString(got) {
		t.Errorf("got %q, want a match of %s", got, want)
	}
}
