package schemaflag

import (
	"fmt"
	"strconv"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// Version is the value of --version: a number, schemaclient.Latest, or 0 if the flag is absent.
type Version int

func (v *Version) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 32)
	switch {
	case text == "latest" || text == "-1":
		n = schemaclient.Latest
	case err != nil || n < 1:
		return fmt.Errorf("got %q, want a version from 1, or latest", text)
	}
	*v = Version(n)
	return nil
}

func (v *Version) String() string {
	switch *v {
	case 0:
		return ""
	case schemaclient.Latest:
		return "latest"
	}
	return strconv.Itoa(int(*v))
}

func (*Version) Type() string { return "string" }

// OrLatest returns the version, by default the latest.
func (v *Version) OrLatest() int {
	if *v == 0 {
		return schemaclient.Latest
	}
	return int(*v)
}
