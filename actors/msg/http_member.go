package msg

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// HTTPMemberPrefix begins the ids of all group members that read over HTTP.
const HTTPMemberPrefix = "http-"

// Process returns a short name for this incarnation of the node.
func (r *Registration) Process() string {
	return fmt.Sprintf("%d.%08x", r.ID, crc32.ChecksumIEEE([]byte(r.Incarnation)))
}

// HTTPMemberID returns the id of a group member that a node runs for an HTTP client. Such a member can't outlive the node's process, so
// the id names that process for the coordinator.
func HTTPMemberID(random [16]byte, node *Registration) string {
	return fmt.Sprintf("%s%x@%s", HTTPMemberPrefix, random, node.Process())
}

// ProcessOfMember returns the Registration.Process in an id from HTTPMemberID, or "" for any other id. The ids of releases up to 0.6.0
// name no process.
func ProcessOfMember(id string) string {
	const randomDigits = 32
	name, process, _ := strings.Cut(id, "@")
	if !strings.HasPrefix(name, HTTPMemberPrefix) || len(name) != len(HTTPMemberPrefix)+randomDigits {
		return ""
	}
	return process
}
