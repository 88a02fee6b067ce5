package main

import (
	"path/filepath"
	"regexp"
	"testing"
)

func TestEndingAnotherUsersTokenNeedsDescribeOnIt(t *testing.T) {
	t.Parallel()
	s := newACLShell(t)
	said := s.run("leaver", "token create --out "+filepath.Join(t.TempDir(), "job.properties"))
	created := regexp.MustCompile(`created token (\S+),`).FindStringSubmatch(said)
	if created == nil {
		t.Fatalf("got %s, want a token", said)
	}
	s.want("admin", "acl add operator alter --cluster", "-exit")
	s.want("operator", "token end -- "+created[1], "needs Describe on that token", "exit 1")
	s.want("admin", "acl add operator describe --delegation-token="+created[1], "-exit")
	s.want("operator", "token end -- "+created[1], "ended", "-exit")
}
