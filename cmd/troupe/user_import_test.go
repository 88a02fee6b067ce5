package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
)

func TestImportedUsersAuthenticateWithTheirPasswordsFromKafka(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const kafka = "../../gateway/mirror/kraft/testdata"
	dump, err := os.ReadFile(kafka + "/dump.txt")
	if err != nil {
		t.Fatal(err)
	}
	dir, l := filepath.Join(t.TempDir(), "data"), localPorts{freePort(t)}
	localTown(t, "--secure", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(l.port)).until("ready bootstrap=")
	administer := func(line, input, want string) {
		t.Helper()
		args := append(strings.Fields(line), "--client-config", filepath.Join(dir, "client.properties"))
		got := runShell(t, map[string]string{cli.NewPasswordVariable: "own"}, input, args...)
		if !regexp.MustCompile(want).MatchString(got) {
			t.Fatalf("troupe %s: got %q, want %q", line, got, want)
		}
	}
	authenticates := func(user, password string, want bool) {
		t.Helper()
		got := runShell(t, map[string]string{"TROUPE_BOOTSTRAP": l.address(1, 0), "TROUPE_USER": user, "TROUPE_PASSWORD": password,
			"TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem")}, "", "topic", "list")
		if strings.Contains(got, "exit") == want {
			t.Errorf("user %s with the password %s: got %q, want success: %v", user, password, got, want)
		}
	}
	administer("user add bob", "", "added")
	administer("user import --dry-run "+kafka, "", "ann .* would be added")
	administer("user import --exclude lat "+kafka, "", `"lat", and the metadata log has no such user`)
	administer("user import --exclude late "+kafka, "", "ann .*512 +added\nbob .* kept.*\nzoë")
	authenticates("ann", "ann-secret", true)
	authenticates("bob", "own", true)
	administer("user import --replace bob -", string(dump), "ann .* kept.*\nbob .* replaced\nlate .* added")
	authenticates("bob", "bob-secret", true)
	authenticates("bob", "own", false)
}

func TestImportOfANameThatNoNewUserMayHaveStopsBeforeAnyChange(t *testing.T) {
	t.Parallel()
	dump, err := os.ReadFile("../../gateway/mirror/kraft/testdata/dump.txt")
	if err != nil {
		t.Fatal(err)
	}
	test, users := newTxnTest(t), strings.ReplaceAll(string(dump), `"late"`, `"late "`)
	for _, line := range []string{"user import --dry-run -", "user import -"} {
		test.want(users, line, `invalid user name "late "`, "nothing was imported", "exit 1")
	}
	if got, err := test.admin.DescribeUserSCRAMs(test.ctx); err != nil || len(got) > 0 {
		t.Errorf("got the users %v (%v), want none", got, err)
	}
}
