package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/gateway/auth"
)

// recordedAccess is what restore points have of the options that protect a node, as JSON. It has no secret.
type recordedAccess struct {
	Kafka             []recordedListener `json:"kafka"`
	TLS               bool               `json:"tls,omitempty"`
	PeerTLS           PeerTLS            `json:"peerTLS,omitempty"`
	HTTPTLS           HTTPTLS            `json:"httpTLS,omitempty"`
	NATSLogin         LoginMode          `json:"natsLogin,omitempty"`
	AdminAnywhere     bool               `json:"adminAnywhere,omitempty"`
	AnonymousRecovery bool               `json:"anonymousRecovery,omitempty"`
	Static            map[string]string  `json:"static,omitempty"`
}

type recordedListener struct {
	Name     string        `json:"name"`
	Bind     string        `json:"bind"`
	Protocol auth.Protocol `json:"protocol"`
}

var (
	// accessConfig matches the configs that checkAccess compares, also those of single listeners.
	accessConfig = lazyregexp.New(`authorizer\.|\.acl\.|super\.users|sasl\.oauthbearer\.|ssl\.client\.auth|ssl\.principal\.|\.reauth\.`)
	// principalConfig matches those that decide which principal a certificate or a token stands for.
	principalConfig = lazyregexp.New(`(ssl\.principal\.mapping\.rules|sasl\.oauthbearer\.(sub|groups)\.claim\.name)$`)
)

// recordAccess returns points.Root.Access.
func (o *Options) recordAccess() string {
	a := recordedAccess{TLS: o.TLS != nil, PeerTLS: o.PeerTLS, HTTPTLS: o.HTTPTLS, NATSLogin: o.NATSLogin, AdminAnywhere: o.AdminAnywhere,
		AnonymousRecovery: o.AnonymousRecovery, Static: map[string]string{}}
	for _, l := range o.Kafka {
		a.Kafka = append(a.Kafka, recordedListener{l.Name, l.Bind, o.protocolOf(l)})
	}
	for name, value := range points.PublicConfigs(o.Static) {
		if accessConfig.MatchString(name) {
			a.Static[name] = value
		}
	}
	text, _ := json.Marshal(a) // strings and booleans
	return string(text)
}

// checkAccess returns an error if these options admit clients that the recorded ones did not.
func (o *Options) checkAccess(recorded string, dynamic *metadata.Image) error {
	const mode = "authorizer.mode"
	a := recordedAccess{Static: map[string]string{}}
	if err := json.Unmarshal([]byte(recorded), &a); err != nil {
		return fmt.Errorf("reading how the original cluster was protected: %w", err)
	}
	a.Static[mode] = cmp.Or(dynamic.Overrides(msg.BrokerResource, "")[mode], a.Static[mode])
	original := &Options{PeerTLS: a.PeerTLS, HTTPTLS: a.HTTPTLS, NATSLogin: a.NATSLogin, AdminAnywhere: a.AdminAnywhere,
		AnonymousRecovery: a.AnonymousRecovery, Static: a.Static}
	var listeners, lacking []string
	for _, l := range a.Kafka {
		original.Kafka = append(original.Kafka, Listener{Name: l.Name, Bind: l.Bind, Protocol: l.Protocol})
		listeners = append(listeners, fmt.Sprintf("%s://%s", l.Protocol, l.Bind))
	}
	if a.TLS {
		original.TLS = &certificates.Store{}
	}
	for _, p := range o.LostProtections(original) {
		if p.Setting != "set."+mode { // the restore sets it for the cluster
			lacking = append(lacking, fmt.Sprintf("%s (--%s)", p.Name, strings.Replace(p.Setting, "set.", "set ", 1)))
		}
	}
	if auth.ModeIn(a.Static) == auth.On {
		lacking = append(lacking, o.otherPrincipals(original)...)
	}
	if lacking == nil {
		return nil
	}
	return fmt.Errorf("this node would be more open than the original, whose Kafka listeners were %s; start it with: %s",
		strings.Join(listeners, ","), strings.Join(lacking, "; "))
}

// otherPrincipals names the configs with which a client could escape the ACLs that the original applied to it.
func (o *Options) otherPrincipals(original *Options) (wanted []string) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(o.Static)), maps.Keys(original.Static))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if principalConfig.MatchString(name) && o.Static[name] != original.Static[name] {
			wanted = append(wanted, fmt.Sprintf("the original's %s, %q", name, original.Static[name]))
		}
	}
	const key = "super.users"
	had := strings.Split(original.Static[key], ";")
	for user := range strings.SplitSeq(o.Static[key], ";") {
		isSame := func(other string) bool { return strings.TrimSpace(other) == strings.TrimSpace(user) }
		if !isSame("") && !slices.ContainsFunc(had, isSame) {
			return append(wanted, fmt.Sprintf("no other super users than %q (--super-users)", original.Static[key]))
		}
	}
	return wanted
}
