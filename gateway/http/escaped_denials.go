package http

import (
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// shownDenials is for how many DENYs an error has the commands.
const shownDenials = 10

// checkEscapedDenials rejects a new topic with the records of an original, if a DENY of reading the original would not apply to it. That
// holds in every mode, since the stored ACLs may be enforced again.
func (a *administration) checkEscapedDenials(image *metadata.Image, q *http.Request, original, copied string) error {
	acls := image.Security().ACLs()
	escaped := auth.EscapedDenials(acls, original, copied)
	for _, held := range auth.OriginalsOf(original, image.Overrides).Topics() {
		if copied != original { // a restore under the same name has the same originals
			escaped = append(escaped, auth.EscapedDenials(acls, held, copied)...)
		}
	}
	if len(escaped) == 0 {
		return nil
	}
	remedy := "have an administrator repeat each DENY for the new topic"
	if rights.ClusterDetails.Shows(a.access.authority, clientOf(q), "") { // others may not list ACLs
		remedy = "repeat each DENY for the new topic, with " + denyCommands(escaped[:min(len(escaped), shownDenials)], copied)
	}
	if a.access.authority.Mode() == auth.Off {
		remedy = "run `troupe acl mode record`, and " + remedy
	}
	return msg.Errorf(kerr.PolicyViolation, "topic %.255s is not created, since ACLs that deny reading %.255s would not apply to it: "+
		"%s; to go without them, add --skip acls", copied, original, remedy)
}

func denyCommands(denials []msg.ACL, topic string) string {
	var commands []string
	for _, acl := range denials {
		flags := []string{"read", "--topic", topic, "--deny"}
		if acl.Host != "*" {
			flags = append(flags, "--host", acl.Host)
		}
		commands = append(commands, shellword.Command("troupe acl add", acl.Principal, flags...))
	}
	return strings.Join(commands, " and ")
}
