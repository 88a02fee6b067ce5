package auth

import (
	"context"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// scramCluster is the metadata of a cluster with the user ann, whose password is secret.
func scramCluster(t *testing.T) *metadata.Image {
	t.Helper()
	credential, err := NewCredential("ann", "secret", msg.ScramSHA256)
	if err != nil {
		t.Fatal(err)
	}
	return metadatatest.New(t).Apply(metadata.UserCredentialSet{ScramCredential: credential}).Image()
}

func scramAuthority(t *testing.T, image *metadata.Image) *Authority {
	t.Helper()
	a, err := New(Options{Image: func() *metadata.Image { return image }, Clock: clock.System()})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// scramClient logs in with SCRAM-SHA-256, and sends what nonce makes of the nonces of both sides.
func scramClient(a *Authority, user, password string, nonce func(own, both string) string) (salt string, err error) {
	e, err := a.Begin("", "SCRAM-SHA-256", netip.Addr{})
	if err != nil {
		return "", err
	}
	first := "n=" + user + ",r=own"
	answer, _, err := e.Step(context.Background(), []byte("n,,"+first))
	if err != nil {
		return "", err
	}
	fields := strings.Split(string(answer), ",")
	both, salt := strings.TrimPrefix(fields[0], "r="), strings.TrimPrefix(fields[1], "s=")
	rawSalt, _ := base64.StdEncoding.DecodeString(salt)
	iterations, _ := strconv.Atoi(strings.TrimPrefix(fields[2], "i="))
	salted, err := newHasher().salted(context.Background(), msg.ScramSHA256, password, rawSalt, iterations)
	if err != nil {
		return "", err
	}
	last := "c=biws,r=" + nonce("own", both)
	proof := keyed(msg.ScramSHA256, salted, "Client Key")
	subtle.XORBytes(proof, proof, keyed(msg.ScramSHA256, storedKey(msg.ScramSHA256, salted), first+","+string(answer)+","+last))
	_, _, err = e.Step(context.Background(), []byte(last+",p="+base64.StdEncoding.EncodeToString(proof)))
	return salt, err
}

func same(_, both string) string { return both }

func TestScramAcceptsTheNoncesOfItsClients(t *testing.T) {
	a := scramAuthority(t, scramCluster(t))
	for name, test := range map[string]struct {
		nonce   func(own, both string) string
		refused bool
	}{
		"the nonce of both":                     {same, false},
		"with its own before it (librdkafka)":   {func(own, both string) string { return own + both }, false},
		"without the server's part":             {func(own, _ string) string { return own }, true},
		"with something after the server's":     {func(_, both string) string { return both + "x" }, true},
		"only a part of the server's":           {func(_, both string) string { return both[:len(both)-1] }, true},
		"the nonce of another login (a replay)": {func(own, _ string) string { return own + "OTHERNONCEOTHERNONCEOTHERNO" }, true},
	} {
		var refused *LoginError
		if _, err := scramClient(a, "ann", "secret", test.nonce); (err != nil) != test.refused || err != nil && !errors.As(err, &refused) {
			t.Errorf("%s: got %v, want a refusal: %v", name, err, test.refused)
		}
	}
}

// A client that asks two nodes, or compares salts, does not learn which users exist.
func TestUnknownUserLooksLikeAKnownOneOnAllNodes(t *testing.T) {
	image := scramCluster(t)
	node1, node2 := scramAuthority(t, image), scramAuthority(t, image)
	known, errKnown := scramClient(node1, "ann", "wrong", same)
	unknown, errUnknown := scramClient(node1, "bob", "wrong", same)
	again, _ := scramClient(node2, "bob", "wrong", same)
	if unknown != again {
		t.Errorf("the salts of an unknown user on two nodes are %s and %s, want the same", unknown, again)
	}
	if len(unknown) != len(known) || unknown == known {
		t.Errorf("the salts of an unknown and a known user are %s and %s, want different ones of the same length", unknown, known)
	}
	if errKnown == nil || errUnknown == nil || errKnown.Error() != errUnknown.Error() {
		t.Errorf("a wrong password is refused with %v, an unknown user with %v, want the same error", errKnown, errUnknown)
	}
}
