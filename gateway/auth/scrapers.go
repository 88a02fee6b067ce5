package auth

import (
	"fmt"

	"github.com/troupe/troupe/actors/configs"
)

// parseScrapers parses configs.Scrapers, which has the form of super.users.
func parseScrapers(static map[string]string) (map[Principal]bool, error) {
	all, err := parseSuperUsers(static[configs.Scrapers])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", configs.Scrapers, err)
	}
	for p := range all {
		if p != User(p.Name) || p == everybody {
			return nil, fmt.Errorf("invalid %s: got %s, want single users, such as User:prometheus", configs.Scrapers, p)
		}
	}
	return all, nil
}

// IsScraper reports whether a client may read the node's metrics whatever the ACLs say about the cluster.
func (a *Authority) IsScraper(c *Client) bool { return a != nil && a.scrapers[c.Principal] }
