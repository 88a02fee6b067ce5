package auth

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Mode is whether the cluster enforces its rules (authorizer.mode).
type Mode string

const (
	Off    Mode = "off"    // everything is allowed
	Record Mode = "record" // everything is allowed, and what the rules would refuse is remembered
	On     Mode = "on"
)

// modeOf returns the mode in force. It is the same on all nodes whose static configs are, so overrides of single nodes
// don't count.
func (a *Authority) modeOf(image *metadata.Image) Mode {
	static := a.o.Static
	layers := configs.Layers{Cluster: image.Overrides(msg.BrokerResource, ""), Static: static}
	if v := configs.Resolve(msg.BrokerResource, "authorizer.mode", layers).Value; v != nil {
		return Mode(*v)
	}
	if static["authorizer.class.name"] != "" || !isKnown(image) && a.o.Guarded {
		return On
	}
	return Off
}

// ModeIn returns the mode that the described configs of a node amount to.
func ModeIn(configs map[string]string) Mode {
	if mode := configs["authorizer.mode"]; mode != "" {
		return Mode(mode)
	}
	if configs["authorizer.class.name"] != "" {
		return On
	}
	return Off
}

func isKnown(image *metadata.Image) bool { return image.ClusterID() != "" }

// KnowsUsers reports whether the users and rules of the cluster are known. While a node starts, they are not, and for as long as the
// metadata log has no majority.
func (a *Authority) KnowsUsers() bool { return a == nil || isKnown(a.o.Image()) }

// LocksOut reports whether no client can do anything: rules are enforced, and there are none and no super users.
func (a *Authority) LocksOut() bool {
	p := a.policy.Load()
	return p.mode == On && len(a.super) == 0 && p.rules.count == 0 && !p.rules.everyone
}

// parseSuperUsers parses a list of principals that are separated by semicolons.
func parseSuperUsers(text string) (map[Principal]bool, error) {
	users := map[Principal]bool{}
	for one := range strings.SplitSeq(text, ";") {
		if one = strings.TrimSpace(one); one == "" {
			continue
		}
		p, err := ParsePrincipal(one)
		if err != nil {
			return nil, fmt.Errorf("%w; separate several with semicolons", err)
		}
		users[p] = true
	}
	return users, nil
}
