package console

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/auth"
)

var tokenRoutes = []route{
	{"GET access/tokens", listTokens},
	{"POST access/tokens", createToken},
	{"POST access/tokens/{id}/renew", func(q *request) (any, error) { return changeToken(q, (*kadm.Client).RenewDelegationToken) }},
	{"DELETE access/tokens/{id}", func(q *request) (any, error) { return changeToken(q, (*kadm.Client).ExpireDelegationToken) }},
}

// Token is a delegation token. Only the answer to its creation has the secret.
type Token struct {
	ID         string    `json:"id"`
	Owner      string    `json:"owner"`
	Renewers   []string  `json:"renewers,omitempty"`
	Issued     time.Time `json:"issued"`
	Expires    time.Time `json:"expires"`
	MaxExpires time.Time `json:"max_expires"`
	Secret     string    `json:"secret,omitempty"`
}

func tokenOf(t kadm.DelegationToken) Token {
	shown := Token{ID: t.TokenID, Owner: t.Owner.Type + ":" + t.Owner.Name, Issued: t.IssueTimestamp, Expires: t.ExpiryTimestamp,
		MaxExpires: t.MaxTimestamp}
	for _, p := range t.Renewers {
		shown.Renewers = append(shown.Renewers, p.Type+":"+p.Name)
	}
	return shown
}

func listTokens(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	found, err := admin.DescribeDelegationTokens(q.Context())
	if err != nil {
		return nil, adminErr("listing delegation tokens", err, "")
	}
	all := []Token{}
	for _, t := range found {
		all = append(all, tokenOf(t))
	}
	return all, nil
}

func createToken(q *request) (any, error) {
	var wanted struct {
		// Owner is the user for whom the token is, "" for the client itself.
		Owner string `json:"owner"`
		// Hours limits how long the token can be renewed. 0 means the cluster's limit.
		Hours float64 `json:"hours"`
	}
	if err := q.decode(&wanted); err != nil {
		return nil, err
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	request := kadm.CreateDelegationToken{MaxLifetime: -time.Millisecond}
	if wanted.Hours > 0 {
		request.MaxLifetime = time.Duration(wanted.Hours * float64(time.Hour))
	}
	if wanted.Owner != "" {
		if !strings.Contains(wanted.Owner, ":") {
			wanted.Owner = auth.User(wanted.Owner).String()
		}
		owner, err := auth.ParsePrincipal(wanted.Owner)
		if err != nil {
			return nil, fail(http.StatusUnprocessableEntity, "%v", err)
		}
		request.Owner = &kadm.Principal{Type: owner.Type, Name: owner.Name}
	}
	t, err := admin.CreateDelegationToken(q.Context(), request)
	if err != nil {
		return nil, adminErr("creating a delegation token", err, "")
	}
	created := tokenOf(t)
	created.Secret = base64.StdEncoding.EncodeToString(t.HMAC)
	return created, nil
}

// changeToken renews or ends a token. Kafka's protocol names it by its secret, which the pages don't have.
func changeToken(q *request, change func(*kadm.Client, context.Context, []byte, time.Duration) (time.Time, error)) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	found, err := admin.DescribeDelegationTokens(q.Context())
	if err != nil {
		return nil, adminErr("looking up delegation tokens", err, "")
	}
	for _, t := range found {
		if t.TokenID == q.PathValue("id") {
			_, err := change(admin, q.Context(), t.HMAC, -time.Millisecond)
			return nil, adminErr("changing the delegation token", err, "")
		}
	}
	return nil, fail(http.StatusNotFound, "there is no delegation token %s that you have permission to describe. Another user's "+
		"token needs Describe on that token, even with Alter on the cluster", q.PathValue("id"))
}
