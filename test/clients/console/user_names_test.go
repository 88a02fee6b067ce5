//go:build e2e

package console

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func TestUsersWithNamesThatNewOnesCannotHaveAreChangedAndDeleted(t *testing.T) {
	t.Parallel()
	c := startCluster(t, cluster.Users(map[string]string{"ops": "secret", "*": "secret", "ANONYMOUS": "secret"}), cluster.SuperUsers("ops"))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	send := func(method, path, body string, want int) error {
		q, err := http.NewRequest(method, "https://"+c.Node(1).HTTP+"/console/api/access/users"+path, strings.NewReader(body))
		if err != nil {
			return err
		}
		q.SetBasicAuth("ops", "secret")
		a, err := browser.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		return poll.Want(err == nil && a.StatusCode == want, "%s %s %s: got status %d: %s, want %d", method, path, body,
			a.StatusCode, text, want)
	}
	poll.NoError(t, func() error { return send("GET", "", "", http.StatusOK) })
	for _, name := range []string{"*", "ANONYMOUS"} {
		path := "/" + url.PathEscape(name)
		for _, err := range []error{
			send("PUT", path, `{"password":"other"}`, http.StatusNoContent),
			send("DELETE", path, "", http.StatusNoContent),
			send("POST", "", fmt.Sprintf(`{"name":%q,"password":"other"}`, name), http.StatusUnprocessableEntity),
		} {
			if err != nil {
				t.Error(err)
			}
		}
	}
}
