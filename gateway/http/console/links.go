package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

var linkRoutes = []route{
	{"GET links", listLinks},
	{"GET links/{link}", showLink},
}

const (
	// maxListedPerLink is how many topics, forks and problems a link has in the list of links.
	maxListedPerLink = 10
	// maxLinkProblems is how many problems the page of one link has.
	maxLinkProblems = 100
	// maxLinkText limits the bytes of a failure or a problem, which may quote the source.
	maxLinkText = 1000
	// linkedTopicBytes and linkedPartitionBytes are the memory for what the nodes report and the page says about a topic and a partition.
	linkedTopicBytes     = 4 << 10
	linkedPartitionBytes = 1 << 10
)

// Link is a cluster link. Its lists may be cut, and the counts are those of the whole lists.
type Link struct {
	Name          string        `json:"name"`
	State         linkapi.State `json:"state"`
	Source        string        `json:"source"`
	SourceCluster string        `json:"source_cluster"`
	Cluster       string        `json:"cluster"`
	// Topics begin with those that need attention most.
	Topics     []LinkedTopic `json:"topics"`
	TopicCount int           `json:"topic_count"`
	// Failed counts the topics that have failed. Returned counts those that have failed over and whose source is reachable, and Written
	// those of them whose source takes writes.
	Failed   int `json:"failed"`
	Returned int `json:"returned"`
	Written  int `json:"written"`
	// LagRecords is the sum and LagSeconds the maximum of the topics that follow. Each is null if none follows, or if one's is unknown.
	LagRecords   *int64         `json:"lag_records"`
	LagSeconds   *float64       `json:"lag_seconds"`
	Problems     []string       `json:"problems"`
	ProblemCount int            `json:"problem_count"`
	Forks        []msg.LinkFork `json:"forks"`
	ForkCount    int            `json:"fork_count"`
	// Warnings and Consumers, the groups that were not moved, are only on the page of one link.
	Warnings  []string `json:"warnings,omitempty"`
	Consumers []string `json:"consumers,omitempty"`
}

// LinkedTopic is what the pages show of a linkapi.TopicStatus.
type LinkedTopic struct {
	Topic           string             `json:"topic"`
	State           linkapi.State      `json:"state"`
	Partitions      int                `json:"partitions"`
	LagRecords      *int64             `json:"lag_records"`
	LagSeconds      *float64           `json:"lag_seconds"`
	OpenTransaction bool               `json:"open_transaction,omitempty"`
	Failure         string             `json:"failure,omitempty"`
	Source          *msg.ReturnedTopic `json:"source,omitempty"`
}

// links returns the manager of the links if the client may use it. The rules are those of /admin/links.
func (q *request) links() (linkapi.Manager, error) {
	if err := q.console.o.Administers(q.Request); err != nil {
		return nil, fail(http.StatusForbidden, "Cluster links can't be shown: %v", err)
	}
	if !rights.AdministerCluster.Allows(q.console.o.Authority, q.client, "") {
		return nil, msg.Errorf(rights.AdministerCluster.Code(),
			"You are not authorized to see cluster links: this needs Alter on the cluster.")
	}
	links := q.console.o.Links()
	if links == nil {
		return nil, fail(http.StatusServiceUnavailable, "the node is starting: try again in a moment")
	}
	image := q.console.o.Admin().Image()
	if len(image.Links()) == 0 {
		return links, nil
	}
	return links, guard.Reserve(q.Context(), linkedTopicBytes*len(image.Topics())+linkedPartitionBytes*image.Partitions())
}

func listLinks(q *request) (any, error) {
	links, err := q.links()
	if err != nil {
		return nil, err
	}
	list := []Link{}
	for _, status := range links.List(q.Context()) {
		list = append(list, describeLink(&status).brief())
	}
	return list, nil
}

func showLink(q *request) (any, error) {
	links, err := q.links()
	if err != nil {
		return nil, err
	}
	status, err := links.Status(q.Context(), q.PathValue("link"))
	if err != nil {
		return nil, err
	}
	return describeLink(status), nil
}

func describeLink(s *linkapi.Status) Link {
	l := Link{Name: s.Name, State: s.State, Source: s.Settings.Bootstrap, SourceCluster: shortened(s.SourceCluster), Cluster: s.Cluster,
		Topics: make([]LinkedTopic, 0, len(s.Topics)), TopicCount: len(s.Topics), Problems: []string{}, ProblemCount: len(s.Problems),
		Forks: append([]msg.LinkFork{}, s.Forks...), ForkCount: len(s.Forks)}
	for _, problem := range atMost(s.Problems, maxLinkProblems) {
		l.Problems = append(l.Problems, shortened(problem))
	}
	for _, warning := range atMost(s.Warnings, maxLinkProblems) {
		l.Warnings = append(l.Warnings, shortened(warning))
	}
	for _, c := range atMost(s.Consumers, maxLinkProblems) {
		l.Consumers = append(l.Consumers, shortened(c.Group))
	}
	for _, t := range s.Topics {
		l.Topics = append(l.Topics, LinkedTopic{Topic: t.Topic, State: t.State, Partitions: t.Partitions, LagRecords: t.LagRecords,
			LagSeconds: t.LagSeconds, OpenTransaction: t.OpenTransaction, Failure: shortened(t.Failure), Source: t.Source})
		if t.State == linkapi.Failed {
			l.Failed++
		}
		if t.Source != nil {
			if l.Returned++; t.Source.Written {
				l.Written++
			}
		}
	}
	l.LagRecords, l.LagSeconds = s.TotalLag()
	slices.SortStableFunc(l.Topics, func(a, b LinkedTopic) int {
		return cmp.Or(cmp.Compare(b.urgency(), a.urgency()), cmp.Compare(b.wholeSeconds(), a.wholeSeconds()))
	})
	return l
}

// brief cuts the lists of a link for the list of links.
func (l Link) brief() Link {
	l.Topics = atMost(l.Topics, maxListedPerLink)
	l.Problems = atMost(l.Problems, maxListedPerLink)
	l.Warnings = nil
	l.Forks = atMost(l.Forks, maxListedPerLink)
	return l
}

func (t *LinkedTopic) urgency() int {
	switch {
	case t.Source != nil && t.Source.Written:
		return 3
	case t.State == linkapi.Failed:
		return 2
	case t.State != linkapi.Following || t.LagSeconds == nil:
		return 1
	}
	return 0
}

// wholeSeconds leaves out the fraction of the lag, so that topics that keep up don't swap places with each refresh.
func (t *LinkedTopic) wholeSeconds() int64 {
	if t.LagSeconds == nil {
		return 0
	}
	return int64(*t.LagSeconds)
}

func atMost[T any](all []T, n int) []T { return all[:min(n, len(all))] }

func shortened(text string) string {
	if len(text) <= maxLinkText {
		return text
	}
	return strings.ToValidUTF8(text[:maxLinkText], "") + "…"
}
