package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestErrorsDoNotRepeatASecretThatWasGivenAsItsFile(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	certificate := savedAs(t, "ann.pem", "-----BEGIN CERTIFICATE-----\n")
	for _, flags := range []string{
		"--user ann --password-file " + mark,
		"--user ann --password-file /" + mark + "/x",
		"--tls-cert " + certificate + " --tls-key " + mark,
		"--client-config sasl.password=" + mark,
	} {
		got := runShell(t, nil, "", strings.Fields("topic list --bootstrap "+kafka+" "+flags)...)
		if strings.Contains(got, mark) || !strings.Contains(got, "not its contents") {
			t.Errorf("%s: got %s, want an error without the secret", flags, got)
		}
	}
}

func TestErrorsOfANodeDoNotRepeatASecretThatWasGivenAsItsFile(t *testing.T) {
	s := settings{users: "admin:" + mark, openIDSecret: mark}
	_, ofUsers := s.firstUsers()()
	_, ofOpenID := s.openID().Secret()
	for _, err := range []error{ofUsers, ofOpenID} {
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), mark) {
			t.Errorf("got %v, want a missing file, without the secret", err)
		}
	}

	path := filepath.Join(t.TempDir(), "misspelt")
	if _, err := readSecret(path); !strings.Contains(fmt.Sprint(err), path) {
		t.Errorf("got %v, want the path %s named", err, path)
	}
}
