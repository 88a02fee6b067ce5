package protocol

import "github.com/troupe/troupe/gateway/broker/model"

// Clients act as members of a consumer group by sending requests to GroupSubject. The node that the client is connected
// to keeps a session for each member, and represents it to the group's coordinator (KIP-848): it joins with the first
// pull or push, sends heartbeats, fetches from the partitions' leaders, and leaves when the client asks for it or has
// sent no request for its session timeout.
//
// # Deliveries are repeated until they are acknowledged
//
// NATS may lose messages. A member therefore acknowledges what it received with After: the highest delivery number
// (DeliveryHeader) up to which nothing is missing. A pull, or a new push, resends everything after that number. Without
// After, it begins at the group's committed offsets, so a client that commits what it has processed and then pulls
// again needs no After. Each session numbers its deliveries anew, beginning above the numbers of earlier sessions, and
// ignores an After that is not one of its own numbers.
//
// # Giving up partitions
//
// The Revoking field of a status lists partitions that the member must give up. No more of their records are delivered.
// The member finishes processing, commits, and acknowledges with its next pull, push or credit. For a Managed member,
// only partitions listed in Revoked are acknowledged; for others, the request itself is enough. Partitions listed in
// Lost were taken away immediately: other members may already be reading them, and commits for them are refused.
//
// # Topics that are recreated
//
// A topic that is deleted and created again is a new topic: the old partitions are Lost, and the new ones are assigned.
// TopicID distinguishes them. A client that sends it with owned partitions and commits can't apply an offset of the old
// topic to the new one.
//
// # Moving to another node
//
// Requests go to the node that the client is connected to. After a reconnect to another node, that node resumes the
// membership from MemberEpoch and Owned in the request. Without them, the member joins again under the same id and
// begins at the committed offsets.

// Verbs of GroupSubject.
const (
	// VerbPull requests up to one batch of records, optionally waiting for them. It takes a PullRequest; records and a
	// Status come back.
	VerbPull = model.VerbPull
	// VerbPush has records sent to a subject while there is credit. It takes a PushRequest; a Status comes back.
	VerbPush = model.VerbPush
	// VerbCredit acknowledges what a push delivered and grants more. It also keeps the session of a pulling member
	// alive while it processes records. It takes a CreditRequest; a Status comes back if there is a reply subject.
	VerbCredit = model.VerbCredit
	// VerbCommit commits offsets. It takes a CommitRequest; an OffsetsAnswer comes back.
	VerbCommit = model.VerbCommit
	// VerbSeek changes the positions of a member, or of a group without members. It takes a SeekRequest; an
	// OffsetsAnswer comes back.
	VerbSeek = model.VerbSeek
	// VerbLeave ends a membership. It takes a LeaveRequest; a Status comes back.
	VerbLeave = model.VerbLeave
	// VerbDescribe returns a group's members and committed offsets as a Description. The payload may be empty.
	VerbDescribe = model.VerbDescribe
)
