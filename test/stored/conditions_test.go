//go:build e2e

package stored

import (
	"errors"
	"testing"

	sdk "github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/process"
)

const accounts = "accounts" // has conditional writes

func writeConditions(t *testing.T, n *process.Node) {
	createTopic(t, n, accounts, "conditional.writes=key")
	must(t, publishIf(t, n, sdk.KeyAbsent(), "ann", []byte("100")))
	must(t, publishIf(t, n, sdk.KeyOffsetIs(0), "ann", []byte("80")))
	must(t, publishIf(t, n, sdk.KeyAbsent(), "bob", []byte("5")))
	must(t, publishIf(t, n, sdk.KeyOffsetIs(2), "bob", nil))
}

func continueConditions(t *testing.T, n *process.Node) {
	if err := publishIf(t, n, sdk.KeyOffsetIs(0), "ann", []byte("stale")); !errors.Is(err, sdk.ErrConflict) {
		t.Errorf("a write with an outdated offset: got %v, want a conflict", err)
	}
	must(t, publishIf(t, n, sdk.KeyOffsetIs(1), "ann", []byte("70")))
	must(t, publishIf(t, n, sdk.KeyAbsent(), "bob", []byte("6")))
	checkUpTo(t, n, accounts, "0 ann=100", "1 ann=80", "2 bob=5", "3 bob=", "4 ann=70", "5 bob=6")
}

func publishIf(t *testing.T, n *process.Node, condition sdk.Condition, key string, value []byte) error {
	t.Helper()
	c, err := sdk.Connect(patience(t), "kafka://"+n.Bootstrap)
	must(t, err)
	defer c.Close()
	_, err = sdk.PublishIf(patience(t), c, condition, sdk.Message{Topic: accounts, Key: []byte(key), Value: value})
	return err
}
