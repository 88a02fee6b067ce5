package node

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/long"
)

func TestCertificatesThatWouldBreakTheNextStartAreReported(t *testing.T) {
	long.Test(t)
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old, _, err := certificates.NewAuthority("old", time.Now(), time.Hour)
	must(err)
	renewed, _, err := certificates.NewAuthority("renewed", time.Now(), time.Hour)
	must(err)
	issue := func(f certificates.Files, ca *certificates.Authority) {
		certificate, key, err := ca.Issue(certificates.Subject{Name: "node", Node: true, Valid: time.Hour}, time.Now())
		must(err)
		must(certificates.WriteFiles(f.Certificate, certificate, f.Key, key, true))
	}
	var files []certificates.Files
	first := startThree(t, func(o *Options) {
		f := certificates.InDirectory(t.TempDir())
		files = append(files, f)
		issue(f, old)
		must(os.WriteFile(f.Authorities, old.PEM, 0o600))
		o.TLS, err = certificates.Open(f, clock.System(), o.Log)
		must(err)
		t.Cleanup(o.TLS.Close)
	})[0]
	faults := func() error {
		if all, _ := first.watchers.Trust.Faults(first.certificates); all != nil {
			return errors.New(strings.Join(all, "; "))
		}
		return nil
	}

	issue(files[0], renewed)
	awaitReason(t, "a certificate whose CA no node has", faults, "not among the authorities in "+files[0].Authorities)
	both := slices.Concat(old.PEM, renewed.PEM)
	must(os.WriteFile(files[0].Authorities, both, 0o600))
	must(os.WriteFile(files[1].Authorities, both, 0o600))
	awaitReason(t, "a certificate whose CA one node lacks", faults, "new connections to node 3 fail")
	issue(files[1], renewed)
	awaitReason(t, "the one node that lacks the CA of two others", func() error {
		return fmt.Errorf("%v", first.faults(func(string) bool { return true }))
	}, "[node 3 would not start again with its certificate files")
	must(os.WriteFile(files[2].Authorities, both, 0o600))
	awaitReason(t, "a certificate whose CA all nodes have", faults, "")
}
