package main

import (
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
