package auth

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"github.com/troupe/troupe/actors/msg"
)

// Unmatchable returns a warning if an ACL matches no request, or only names that nobody chooses on purpose, and otherwise "". Such ACLs
// are accepted, as in Kafka. readsGroups is whether clients can have groups. The warning has no control characters.
func Unmatchable(acl msg.ACL, readsGroups bool) string {
	why := cmp.Or(checkPrincipal(acl.Principal, readsGroups), checkResource(acl), checkOperation(acl), checkHost(acl.Host))
	if why == "" {
		return ""
	}
	return fmt.Sprintf("%s has no effect: %s", DescribeACL(acl), why)
}

// UnmatchableSuperUsers returns a warning for each of a node's super users that no client can be.
func UnmatchableSuperUsers(static map[string]string) (warnings []string) {
	for one := range strings.SplitSeq(static["super.users"], ";") {
		one = strings.TrimSpace(one)
		why := checkPrincipal(one, true)
		if strings.HasPrefix(one, GroupType+":") || one == everybody.String() {
			why = "only single users can be super users; name each of them"
		}
		if one != "" && why != "" {
			warnings = append(warnings, fmt.Sprintf("the super user %.200q has no effect: %s", one, why))
		}
	}
	return warnings
}

// DescribeACL names an ACL in a message, with quotes that show what is invisible otherwise.
func DescribeACL(acl msg.ACL) string {
	permission, resource := "ALLOW", ResourceName(acl.Resource)
	if acl.Permission == msg.DenyPermission {
		permission = "DENY"
	}
	if acl.Pattern == msg.PrefixedACLPattern {
		resource += " prefix"
	}
	return fmt.Sprintf("the %s of %s for %.200q on %s %.300q", permission, OperationName(acl.Operation), acl.Principal, resource, acl.Name)
}

func checkPrincipal(principal string, readsGroups bool) string {
	kind, name, _ := strings.Cut(principal, ":")
	if why := cmp.Or(checkInvisible("principal", principal), checkInvisible("principal's name", name)); why != "" {
		return why
	}
	for _, known := range []string{"User", GroupType} {
		if kind != known && strings.EqualFold(strings.TrimSpace(kind), known) {
			return fmt.Sprintf("the type of a principal must be spelled exactly; write %.200q", known+":"+name)
		}
	}
	switch {
	case kind != "User" && kind != GroupType:
		return fmt.Sprintf("clients are of the type User, and may be in a Group; for a user of this name, write %.200q", "User:"+principal)
	case strings.HasPrefix(name, "User:") || strings.HasPrefix(name, GroupType+":"):
		return fmt.Sprintf("the principal has two types; write %.200q", name)
	case strings.Contains(name, "*") && principal != everybody.String() && !strings.Contains(name, "=*."): // CN=*.example.com is a name
		return "the only wildcard for principals is User:*; add an ACL for each name"
	case kind == GroupType && !readsGroups:
		return "no client has groups; set " + GroupsClaimConfig + " on the nodes"
	}
	return ""
}

// checkInvisible finds what is left of copying a name, or of reading it from a file with CRLF or a byte order mark.
func checkInvisible(what, text string) string {
	isInvisible := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) }
	switch at := strings.IndexFunc(text, isInvisible); {
	case at >= 0:
		return fmt.Sprintf("the %s has the invisible character %+.1q; remove it", what, text[at:])
	case text != strings.TrimSpace(text):
		return fmt.Sprintf("the %s begins or ends with a space; remove it", what)
	}
	return ""
}

func checkResource(acl msg.ACL) string {
	name, prefixed := acl.Name, acl.Pattern == msg.PrefixedACLPattern
	if why := checkInvisible("resource's name", name); why != "" || name == "*" && !prefixed {
		return why
	}
	stem, _, isGlob := strings.Cut(name, "*")
	switch {
	case isGlob && stem == "":
		return "* is a wildcard only as the whole name of a literal ACL"
	case isGlob:
		return fmt.Sprintf("* is a wildcard only as a whole name; use the prefix %.300q (--prefix, or the pattern type PREFIXED)", stem)
	case acl.Resource == msg.UserACLResource && !strings.HasPrefix(name, "User:") && !(prefixed && strings.HasPrefix("User:", name)):
		return fmt.Sprintf("the owners of tokens are principals; write %.300q", "User:"+name)
	case acl.Resource != msg.TopicACLResource:
		return ""
	}
	// ACLs for topics also apply to the registry's subjects, which may be paths such as google/type/date.proto.
	if at := strings.IndexFunc(name, func(r rune) bool { return r != '/' && !msg.ValidTopicName("x"+string(r)) }); at >= 0 {
		return fmt.Sprintf("no topic has %.1q in its name; name one topic, or a prefix", name[at:])
	}
	return ""
}

func checkOperation(acl msg.ACL) string {
	checked, covered := operationsOf[acl.Resource], allowedBy(acl.Operation)
	if acl.Resource == msg.ClusterACLResource {
		checked |= setOf(msg.WriteOperation, msg.DeleteOperation) // for registering schemas and deleting topics
	}
	if acl.Permission == msg.DenyPermission {
		covered = deniedBy(acl.Operation)
	}
	if checked&covered == 0 {
		return fmt.Sprintf("no request needs %s on a %s; see docs/reference/permissions.md", OperationName(acl.Operation),
			ResourceName(acl.Resource))
	}
	return ""
}

func checkHost(host string) string {
	if _, valid := parseHost(host); !valid && host != "*" {
		return fmt.Sprintf("the host is %.100q; want an IP address, a range such as 10.1.0.0/16, or *", host)
	}
	return ""
}
