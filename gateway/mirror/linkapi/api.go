package linkapi

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Manager manages the links of this cluster. Its callers authorize.
type Manager interface {
	// List returns the status of all links, by name.
	List(ctx context.Context) []Status
	// Status fails with RESOURCE_NOT_FOUND if there is no such link.
	Status(ctx context.Context, name string) (*Status, error)
	// Change is safe to repeat.
	Change(ctx context.Context, name string, action Action, c *Change) (*Outcome, error)
}

// MaxSettingsBytes limits the settings and credentials of a link, which every node keeps in memory.
const MaxSettingsBytes = 512 << 10

// Action is the last part of the path of POST /admin/links/NAME/ACTION.
type Action string

// The actions that concern one cluster.
const (
	Create   Action = "create"
	Pause    Action = "pause"
	Resume   Action = "resume"
	Failover Action = "failover"
	Delete   Action = "delete"
)

// The steps of a switchover and of a failback. Demote, Reopen and Follow go to the link's source, and the others to its target.
const (
	// Demote closes topics to producers, and creates the paused link in the other direction. It returns where they end.
	Demote Action = "demote"
	// Promote opens the copies once they have reached these ends. In a failback they are open, and it recovers the source's schemas.
	// The dry runs of Demote and Promote fail if the reversal would lose records.
	Promote Action = "promote"
	// Abort makes sure that no Promote succeeds which was sent before. It fails if one has. It restarts the link, so a dry run
	// without topics checks that the link can connect again.
	Abort Action = "abort"
	// Reopen reverts Demote.
	Reopen Action = "reopen"
	// Follow has closed topics follow their former copies. Records that these lack move to forks.
	Follow Action = "follow"
	// Release ends the link's concern for topics that have failed over, and deletes it if it has no others.
	Release Action = "release"
)

// The steps of an application's way back. This cluster is the Source of their Handover, and Reopen reverts Close.
const (
	// Close closes topics to producers, and creates a link that only holds them. It returns where they end.
	Close Action = "close"
	// Rewind makes them copies of the other cluster's topics that end at the points, or are empty, and deletes the link.
	Rewind Action = "rewind"
)

// WayBackPrefix and the name of an application form the name of that link, which Create would reject.
const WayBackPrefix = "_back."

// Change is the body of POST /admin/links/NAME/ACTION. A member that the action does not use is an error.
type Change struct {
	// DryRun only checks and describes the change.
	DryRun bool `json:"dry_run,omitempty"`
	// Settings and Credentials are for Create and Demote.
	Settings    *msg.LinkSettings   `json:"settings,omitempty"`
	Credentials msg.LinkCredentials `json:"credentials,omitzero"`
	// Replace lets Create change an existing link.
	Replace bool `json:"replace,omitempty"`
	// Topics limits Failover to these names, and has Resume undo their failover.
	Topics []string `json:"topics,omitempty"`
	// Confirmed lets Resume move the records that only this cluster has to forks, and Create drop what limited an existing link.
	Confirmed bool `json:"confirmed,omitempty"`
	// AcceptLoss lets Create, Delete, Failover, Demote and Promote continue although records would be lost or misread, with a warning.
	AcceptLoss bool `json:"accept_loss,omitempty"`
	// Handover is for the steps of a switchover or a failback.
	Handover *Handover `json:"handover,omitempty"`
	// Application names the one that moves, for the audit log. It is a parameter of the query, which earlier releases ignore.
	Application string `json:"-"`
}

// Handover describes topics whose producers move between the source of a link and its target.
type Handover struct {
	// Source and Target are the ids of the clusters, before the link is reversed.
	Source string `json:"source"`
	Target string `json:"target"`
	// Version is the one that the link must have, in the target for Promote and in the source for Reopen.
	Version int64 `json:"version,omitempty"`
	// Whole is set for the failback of a link that has failed over as a whole. With it, Close only waits until all nodes know
	// what is closed.
	Whole bool `json:"whole,omitempty"`
	// Planned is set for a switchover: the topics must be all that the link selects.
	Planned bool    `json:"planned,omitempty"`
	Topics  []Point `json:"topics"`
}

// Point is a topic of a Handover.
type Point struct {
	Topic string `json:"topic"`
	// ID is that of the copy, and Origin that of the original.
	ID     msg.TopicID `json:"id"`
	Origin msg.TopicID `json:"origin"`
	// Ends has for each partition the offset up to which both are equal, if that is known.
	Ends []int64 `json:"ends,omitempty"`
}

// Outcome is the response to POST /admin/links/NAME/ACTION.
type Outcome struct {
	// Changes describes what was done, or would be done. It is empty if all was as requested.
	Changes []string `json:"changes"`
	// Pending, if it is not empty, says what the action waits for. The request has to be repeated then.
	Pending string `json:"pending,omitempty"`
	// OnlyWaited is set if it is pending, and the request has changed nothing.
	OnlyWaited bool `json:"-"`
	// Topics are those that Create selects, or those of a Failover as they were before.
	Topics []TopicStatus `json:"topics,omitempty"`
	// TopicsAgeSeconds is that of the Status before a Failover.
	TopicsAgeSeconds *float64 `json:"topics_age_seconds,omitempty"`
	// Warnings name the state that is not carried, and what went wrong with the link before a Failover.
	Warnings []string `json:"warnings,omitempty"`
	// Checked is set by the dry run of Promote in a failback, once it has looked for clients of the source. Earlier releases don't look.
	Checked bool `json:"checked,omitempty"`
	// Points is the result of Demote.
	Points []Point `json:"points,omitempty"`
	// LeftBehind is the result of Follow: topics that were created in the source too late to be copied.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Forks is the result of Resume. They exist once no topic is Rewinding.
	Forks []msg.LinkFork `json:"forks,omitempty"`
}

// State is the state of a link or of one of its topics.
type State string

// The states. Only topics are Closed or Rewinding (msg.LinkTopicState), and only links Paused.
const (
	Following  State = "following"
	Paused     State = "paused"
	Failed     State = "failed"
	FailedOver       = State(msg.TopicFailedOver)
	Closed           = State(msg.TopicClosed)
	Rewinding        = State(msg.TopicRewinding)
)

// Status is the response to GET /admin/links/NAME. GET /admin/links returns a list of them.
type Status struct {
	Name    string `json:"name"`
	State   State  `json:"state"`
	Version int64  `json:"version"`
	// Cluster is the id of this cluster.
	Cluster       string           `json:"cluster"`
	SourceCluster string           `json:"source_cluster"`
	Settings      msg.LinkSettings `json:"settings"`
	// Level is the feature level of this cluster.
	Level int `json:"feature_level,omitempty"`
	// Topics are sorted by name.
	Topics []TopicStatus `json:"topics"`
	// TopicsAgeSeconds is how long ago the link has listed the source's topics and partitions, or null if that is unknown. Newer ones are
	// missing from Topics, and from their lag.
	TopicsAgeSeconds *float64 `json:"topics_age_seconds"`
	// Problems keep the link from advancing.
	Problems []string `json:"problems"`
	// Skipped are the topics that the source has copied from this cluster.
	Skipped []string       `json:"skipped,omitempty"`
	Forks   []msg.LinkFork `json:"forks,omitempty"`
	// Warnings name what the copies lack.
	Warnings []string `json:"warnings,omitempty"`
	// Consumers are left out of a list of links.
	Consumers []Consumer `json:"consumers,omitempty"`
}

// Consumer is a group whose members read topics of a link in the cluster that does not take their producers. What it commits there does
// not reach the other cluster.
type Consumer struct {
	Group string `json:"group"`
	// InSource is set if it reads the originals of topics that have failed over. Otherwise it reads the copies here.
	InSource bool     `json:"in_source,omitempty"`
	Topics   []string `json:"topics"`
	// Clients are CLIENT-ID@HOST. Workers over NATS or HTTP have one entry together.
	Clients []string `json:"clients"`
}

// Has reports whether one of the link's topics is in a state.
func (s *Status) Has(state State) bool {
	return slices.ContainsFunc(s.Topics, func(t TopicStatus) bool { return t.State == state })
}

// TotalLag returns the sum of LagRecords and the maximum of LagSeconds of the topics that follow. Each is nil if none follows, or if it is
// unknown for one.
func (s *Status) TotalLag() (records *int64, seconds *float64) {
	if !s.Has(Following) {
		return nil, nil
	}
	records, seconds = new(int64), new(float64)
	for _, t := range s.Topics {
		if t.State != Following {
			continue
		}
		if t.LagRecords == nil {
			records = nil
		} else if records != nil {
			*records += *t.LagRecords
		}
		if t.LagSeconds == nil {
			seconds = nil
		} else if seconds != nil {
			*seconds = max(*seconds, *t.LagSeconds)
		}
	}
	return records, seconds
}

// TopicStatus is a topic of a link.
type TopicStatus struct {
	// Topic is the name in this cluster.
	Topic string `json:"topic"`
	State State  `json:"state"`
	// ID is that of the copy, and Origin that of the original. They are missing before the topic is created.
	ID         msg.TopicID `json:"id,omitzero"`
	Origin     msg.TopicID `json:"origin,omitzero"`
	Partitions int         `json:"partitions"`
	// LagRecords counts the offsets of the source that the copy lacks. LagSeconds is the age of the last moment of which the copy has all
	// records. Each is null if it is unknown. While the link is paused or the source is unreachable, the first is null, and the
	// second grows.
	LagRecords *int64   `json:"lag_records"`
	LagSeconds *float64 `json:"lag_seconds"`
	// OpenTransaction is set if the copy waits for a transaction in the source.
	OpenTransaction bool   `json:"open_transaction,omitempty"`
	Failure         string `json:"failure,omitempty"`
	// FailoverOffsets has for each partition the offset up to which a topic that has failed over equals its original.
	FailoverOffsets []int64 `json:"failover_offsets,omitempty"`
	// Source describes the original of a topic that has failed over, while the source is reachable.
	Source *msg.ReturnedTopic `json:"source,omitempty"`
	// Application is set beside Source if the topic has migrated here with it. A list of links lacks it.
	Application string `json:"application,omitempty"`
}

// DescribeLag returns LagRecords and LagSeconds for people.
func (t *TopicStatus) DescribeLag() (records, behind string) {
	if t.State != Following && t.State != Failed {
		return "-", "-"
	}
	records, behind = "unknown", "unknown"
	if t.LagRecords != nil {
		records = fmt.Sprint(*t.LagRecords)
	}
	if t.LagSeconds != nil {
		behind = describeSeconds(*t.LagSeconds)
	}
	return records, behind
}

// DescribeTopicsAge returns TopicsAgeSeconds for people.
func DescribeTopicsAge(seconds *float64) string {
	age := "of unknown age"
	if seconds != nil {
		age = describeSeconds(*seconds) + " old"
	}
	return "the list of topics and partitions is " + age + ": LAG and BEHIND leave out newer ones"
}

func describeSeconds(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(100 * time.Millisecond).String()
}
