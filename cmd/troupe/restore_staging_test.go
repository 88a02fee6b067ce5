package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/backup"
)

func TestRestoreLeavesTheStagingTopicOfAnotherRestoreAlone(t *testing.T) {
	kafka, _, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	runShell(t, env, "one\n", "produce", "orders")
	o := backup.Options{Client: cl, Dir: t.TempDir(), Says: io.Discard}
	saved, err := backup.Create(t.Context(), "orders", o)
	if err != nil {
		t.Fatal(err)
	}
	for name, beforeWrites := range map[string]bool{"before-writes": true, "at-fork": false} {
		replace := func(_ context.Context, staging string, _ map[string]string, validateOnly bool) error {
			if validateOnly == beforeWrites {
				runShell(t, env, "", "topic", "delete", staging)
				runShell(t, env, "other\n", "produce", staging)
			}
			return nil
		}
		err := saved.Restore(t.Context(),
			backup.RestoreOptions{Options: o, Name: name, ReplicationFactor: -1, Timeout: time.Minute, Fork: replace})
		if want := "another restore has created it"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want %q in it", name, err, want)
		}
		if got := runShell(t, env, "", "consume", name+auth.RestoringSuffix, "--until-end"); got != "other\n" {
			t.Errorf("%s: got %q in the other staging topic, want its own record", name, got)
		}
	}
}
