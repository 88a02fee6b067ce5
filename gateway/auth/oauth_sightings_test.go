package auth

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestClaimForGroupsIsReportedUntilATokenHasIt(t *testing.T) {
	var log strings.Builder
	a, err := New(Options{Image: metadatatest.New(t).Image, Clock: clock.NewVirtual(time.Unix(1, 0)), Log: zerolog.New(&log),
		Static: map[string]string{unsecuredTokens: "true", GroupsClaimConfig: "clients.shop.example.roles"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		clients, groups string
		unseen          int
	}{{"{}", "", 1}, {`{"shop":{},"shop.example":{"roles":["interns"]}}`, "interns", 0}, {"{}", "", 0}} {
		payload := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":"ann","exp":100,"clients":%s}`, c.clients))
		s, err := a.LoginWithToken(t.Context(), "eyJhbGciOiJub25lIn0."+payload+".")
		if unseen := a.UnseenGroupsClaims(); err != nil || s.Groups.List() != c.groups || len(unseen) != c.unseen {
			t.Errorf("got the groups %q, the unseen claims %q and %v, want %+v", s.Groups.List(), unseen, err, c)
		}
	}
	if got := strings.Count(log.String(), "lacks the claim"); got != 1 {
		t.Errorf("got %d warnings, want 1: %s", got, &log)
	}
}
