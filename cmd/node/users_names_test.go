package node

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/scram"
)

func TestUsersWithNamesThatNewOnesCannotHaveAreChangedAndDeleted(t *testing.T) {
	users := []User{{Name: "*", Password: "secret"}, {Name: "ANONYMOUS", Password: "secret"}, {Name: "ann ", Password: "secret"}}
	o := options(t, t.TempDir())
	o.Users = func() ([]User, error) { return users, nil }
	stop(t, start(t, o))
	cl := client(t, start(t, o))
	for _, u := range users {
		if err := scram.SetPassword(t.Context(), cl, u.Name, "other", false); err != nil {
			t.Fatal(err)
		}
		both := []kadm.CredInfo{{Mechanism: kadm.ScramSha256}, {Mechanism: kadm.ScramSha512}}
		if err := scram.Remove(t.Context(), kadm.NewClient(cl), u.Name, both); err != nil {
			t.Fatal(err)
		}
		if err := scram.SetPassword(t.Context(), cl, u.Name, "other", false); !errors.Is(err, kerr.UnacceptableCredential) {
			t.Errorf("adding %q again: got %v, want UNACCEPTABLE_CREDENTIAL", u.Name, err)
		}
	}
}
