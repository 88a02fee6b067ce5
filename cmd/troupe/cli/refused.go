package cli

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/clientinternal"
	httpapi "github.com/troupe/troupe/gateway/http"
)

// unreachableByHTTP returns the error for a request that got no response, with advice.
func (o *Operator) unreachableByHTTP(err error) error {
	if text := clientinternal.ExplainTLS(err); text != "" {
		return fmt.Errorf("can't connect to the HTTP listener at %s: %s", o.HTTP, text)
	}
	if strings.Contains(err.Error(), "server gave HTTP response to HTTPS client") { // net/http has no type for it
		return fmt.Errorf("the HTTP listener at %s does not use TLS: start the node with --tls, or give --operator http://HOST:PORT",
			o.HTTP)
	}
	return fmt.Errorf("can't reach the HTTP listener of a node at %s: %w; name another with --operator", o.HTTP, err)
}

// refusal returns the error for a response of the HTTP listener that is none of success.
func (o *Operator) refusal(who *Access, status int, f httpapi.Failure) error {
	switch {
	case status == http.StatusForbidden && f.Code != "":
		return refusedRight{errors.New(f.Error)}
	case status != http.StatusUnauthorized:
		return errors.New(f.Error)
	case strings.Contains(f.Error, "--anonymous-recovery"): // the node can't check credentials, and says what to do instead
		return fmt.Errorf("%s: %s", o.HTTP, f.Error)
	case who.User != "":
		return fmt.Errorf("%s rejected the credentials of user %s: %s", o.HTTP, who.User, f.Error)
	case who.TokenFile != "":
		return fmt.Errorf("%s rejected the token in %s: %s", o.HTTP, who.TokenFile, f.Error)
	}
	return fmt.Errorf("%s: %s: give --user, --token-file or --tls-cert", o.HTTP, f.Error)
}

// refusedRight is the error of a request by HTTP whose user lacks a right.
type refusedRight struct{ error }

// Denied marks an error as one for which LacksRight holds.
func Denied(err error) error { return refusedRight{err} }

// LacksRight reports whether a command failed because its user may not do something.
func LacksRight(err error) bool {
	var byHTTP refusedRight
	if errors.As(err, &byHTTP) {
		return true
	}
	for _, code := range []error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, kerr.DelegationTokenAuthorizationFailed,
	} {
		if errors.Is(err, code) {
			return true
		}
	}
	return false
}
