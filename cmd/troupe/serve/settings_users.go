package serve

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// firstUsers returns what reads the file of --users or else returns a Kafka container's users, or nil if there are none.
func (s *settings) firstUsers() func() ([]node.User, error) {
	if s.users == "" && s.container != nil && len(s.container.Users) > 0 {
		return func() (users []node.User, _ error) {
			for _, name := range cli.SortedKeys(s.container.Users) {
				users = append(users, s.container.Users[name])
			}
			return users, nil
		}
	}
	if s.users == "" {
		return nil
	}
	return sync.OnceValues(func() ([]node.User, error) { // the file may be a pipe
		text, err := input.ReadAnyTextFile(s.users)
		if strings.Contains(s.users, ":") { // as in NAME:PASSWORD
			err = input.HideSecretName(err, s.users, "of --users")
		}
		if err != nil {
			return nil, err
		}
		users, err := ParseUsers(text)
		if err != nil {
			return nil, fmt.Errorf("%s, %w", s.users, err)
		}
		for i, u := range users {
			password, err := s.resolver.ResolvePassword(u.Password)
			if err != nil {
				return nil, fmt.Errorf("%s, user %q: %w", s.users, u.Name, err)
			}
			users[i].Password, users[i].Written = password, u.Password
		}
		return users, nil
	})
}

// checkPasswords returns an error for an unresolved placeholder among the first users. Unlike their other errors it also concerns a
// cluster that exists, which may have stored that text as a password.
func checkPasswords(read func() ([]node.User, error)) error {
	if read == nil {
		return nil
	}
	if _, err := read(); errors.Is(err, providers.ErrUnresolved) {
		return err
	}
	return nil
}

// ParseUsers parses lines NAME:PASSWORD. Empty ones and those that begin with # are skipped. Errors contain no passwords.
func ParseUsers(text string) ([]node.User, error) {
	var users []node.User
	lines := map[string]int{}
	for n, line := range input.NumberedLines(text) {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if !utf8.ValidString(line) { // comments may be in any encoding
			return nil, input.CheckLines(text, n)
		}
		name, password, ok := strings.Cut(line, ":")
		switch {
		case !ok || name == "" || password == "":
			return nil, fmt.Errorf("line %d: want NAME:PASSWORD", n)
		case strings.TrimSpace(name) != name || strings.TrimSpace(password) != password:
			return nil, fmt.Errorf("line %d: the name or the password begins or ends with a space: remove it", n)
		case lines[name] != 0:
			return nil, fmt.Errorf("line %d: user %s is in line %d already", n, cli.Printable(name, ""), lines[name])
		case len(users) == node.MaxUsers:
			return nil, fmt.Errorf("line %d: a cluster begins with %d users at most; add the others with `troupe user add`", n,
				node.MaxUsers)
		}
		lines[name] = n
		users = append(users, node.User{Name: name, Password: password})
	}
	if users == nil {
		return nil, fmt.Errorf("line 1: there are no users in the file: want a line NAME:PASSWORD for each")
	}
	return users, nil
}
