package main

import (
	"regexp"
	"testing"
)

func TestPlainBuildHasAVersionNumber(t *testing.T) {
	want := regexp.MustCompile(`^troupe v\d+\.\d+\.\d+\S*( revision \w+)? \(go.+, \w+/\w+\)$`)
	if got := thisBuild().String(); !want.MatchString(got) {
		t.Errorf("got %q, want a match of %s", got, want)
	}
}
