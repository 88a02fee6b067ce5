package auth

import (
	"encoding/base64"
	"net/netip"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// An expired token stays in the metadata for a while. Its sessions end at once, also if it expires sooner than at their login.
func TestSessionsEndWhenTheirTokenExpires(t *testing.T) {
	began := time.Unix(1e9, 0)
	now, image := clock.NewVirtual(began), metadatatest.New(t).Image()
	a, err := New(Options{Image: func() *metadata.Image { return image }, Clock: now, Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	reported := 0
	a.OnChange(func() { reported++ })
	apply := func(r metadata.Record) {
		t.Helper()
		image = metadatatest.From(t, image).Apply(r).Image()
		a.Apply(image)
	}
	apply(metadata.TokenIssued{DelegationToken: msg.DelegationToken{ID: "t", Owner: "User:ann", Requester: "User:ann", Issued: began,
		Expires: began.Add(time.Hour), MaxExpires: began.Add(time.Hour)}})
	session := Session{Principal: User("ann"), Expires: began.Add(time.Hour), TokenID: "t"}
	apply(metadata.TokenRenewed{ID: "t", Expires: began.Add(time.Minute)})
	if !a.Valid(session) {
		t.Error("the session ended before its token expired")
	}
	reported = 0
	now.Advance(time.Minute)
	if a.Valid(session) || reported != 1 {
		t.Errorf("after the token has expired: valid %v, reported %d times, want an end that is reported once", a.Valid(session), reported)
	}

	// A token expires while the listeners handle another change.
	a.OnChange(func() {
		if reported == 1 {
			now.Advance(time.Hour)
		}
	})
	reported = 0
	apply(metadata.TokenIssued{DelegationToken: msg.DelegationToken{ID: "u", Owner: "User:ann", Requester: "User:ann", Issued: began,
		Expires: began.Add(time.Hour), MaxExpires: began.Add(time.Hour)}})
	if reported != 2 {
		t.Errorf("got %d reports, want 2: of the new token, and of its expiry", reported)
	}
}

func TestRenewalOfATokenExtendsItsNATSAndHTTPSessions(t *testing.T) {
	const id = "AAAAAAAAAAAAAAAAAAAAAQ"
	began := time.Unix(1e9, 0)
	now := clock.NewVirtual(began)
	image := metadatatest.New(t).Apply(metadata.TokenIssued{DelegationToken: msg.DelegationToken{ID: id, Owner: "User:ann",
		Requester: "User:ann", Issued: began, Expires: began.Add(time.Hour), MaxExpires: began.Add(7 * time.Hour)}}).Image()
	a, err := New(Options{Image: func() *metadata.Image { return image }, Clock: now, Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	session, err := a.LoginWithPassword(t.Context(), netip.Addr{}, id, base64.StdEncoding.EncodeToString(image.TokenHMAC(id)))
	if err != nil {
		t.Fatal(err)
	}
	image = metadatatest.From(t, image).Apply(metadata.TokenRenewed{ID: id, Expires: began.Add(2 * time.Hour)}).Image()
	for _, want := range []bool{true, false} {
		now.Advance(time.Hour)
		if got := a.Valid(session); got != want {
			t.Errorf("after %v: got valid %v, want %v", now.Now().Sub(began), got, want)
		}
	}
}
