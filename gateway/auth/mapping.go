package auth

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/network/certificates"
)

// LoginWithCertificate logs in the client whose certificate a TLS handshake has verified. One of its chains must lead to a
// CA of the listener's store. The name is its distinguished name, which ssl.principal.mapping.rules can shorten.
func (a *Authority) LoginWithCertificate(chains certificates.Chains, store *certificates.Store) (Session, error) {
	if len(chains) == 0 {
		return Session{}, &LoginError{"a client certificate is required"}
	}
	chain := chains[0]
	if !store.Trusts(chains) { // not a LoginError: another handshake may find a chain to another CA
		return Session{}, fmt.Errorf("the CA %s was removed after the TLS handshake", certificates.Name(chain[len(chain)-1]))
	}
	dn, err := distinguishedName(chain[0].RawSubject)
	if err != nil {
		return Session{}, &LoginError{"the certificate's subject can't be read: " + err.Error()}
	}
	name, ok := a.logins.mapping.apply(dn)
	if !ok || name == "" {
		return Session{}, &LoginError{fmt.Sprintf("no rule of ssl.principal.mapping.rules gives %.200q a user name", dn)}
	}
	return Session{Principal: User(name), Mechanism: "SSL", chains: &chains, store: store}, nil
}

// mappingRules are Kafka's ssl.principal.mapping.rules. The first one that matches a distinguished name counts.
type mappingRules []mappingRule

// mappingRule is RULE:PATTERN/REPLACEMENT/, with L or U after it for lower or upper case, or DEFAULT, which keeps the name.
type mappingRule struct {
	pattern     *regexp.Regexp // of the whole name; nil for DEFAULT
	replacement string
	convert     func(string) string
}

// ruleForm finds the next rule in a list. As in Kafka, a slash or a comma in a pattern is escaped with a backslash.
var (
	ruleForm  = lazyregexp.New(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)
	javaGroup = lazyregexp.New(`\$(\d)`)
)

func parseMappingRules(text string) (mappingRules, error) {
	var rules mappingRules
	for rest := text; strings.TrimSpace(rest) != ""; {
		form := ruleForm.FindStringSubmatch(rest)
		if form == nil {
			return nil, fmt.Errorf("%.200q: want DEFAULT or RULE:PATTERN/REPLACEMENT/[LU], separated by commas", strings.TrimSpace(rest))
		}
		rest = rest[len(form[0]):]
		rule := mappingRule{convert: func(s string) string { return s }}
		if form[1] == "" {
			var err error
			if rule.pattern, err = regexp.Compile(`^(?:` + strings.ReplaceAll(form[2], `\/`, `/`) + `)$`); err != nil {
				return nil, fmt.Errorf("the pattern %q: %w", form[2], err)
			}
			rule.replacement = javaGroup.ReplaceAllString(strings.ReplaceAll(form[3], `\/`, `/`), `$${$1}`)
		}
		switch form[4] {
		case "L":
			rule.convert = strings.ToLower
		case "U":
			rule.convert = strings.ToUpper
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// apply returns the user name for a distinguished name, or false if no rule matches it.
func (rules mappingRules) apply(dn string) (string, bool) {
	for _, r := range rules {
		if r.pattern == nil {
			return dn, true
		}
		if at := r.pattern.FindStringSubmatchIndex(dn); at != nil {
			return r.convert(string(r.pattern.ExpandString(nil, r.replacement, dn, at))), true
		}
	}
	return "", false
}
