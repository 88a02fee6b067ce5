package top

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxRows bounds each list of a snapshot.
	maxRows = 1000
	// reportTimeout is how long a node may take to respond.
	reportTimeout = 2 * time.Second
	// expansion is roughly the memory for a byte of a report, while it is decoded and added up.
	expansion = 8
)

// Query selects the first Rows of each list, by an order of Sort.
type Query struct {
	Sort string
	Rows int
}

// orders weigh rows. Topics and partitions have only bytes and records, and bytes break ties.
var orders = map[string]func(Usage) float64{
	"bytes":     func(u Usage) float64 { return u.BytesIn + u.BytesOut },
	"records":   func(u Usage) float64 { return u.RecordsIn },
	"requests":  func(u Usage) float64 { return u.Requests },
	"errors":    func(u Usage) float64 { return u.Errors },
	"throttled": func(u Usage) float64 { return u.Throttled },
}

// Check returns an error if the query is invalid.
func (q Query) Check() error {
	if orders[q.Sort] == nil {
		return fmt.Errorf("invalid sort: got %.40q, want bytes, records, requests, errors or throttled", q.Sort)
	}
	if q.Rows < 1 || q.Rows > maxRows {
		return invalidRows(strconv.Itoa(q.Rows))
	}
	return nil
}

func invalidRows(text string) error {
	return fmt.Errorf("invalid rows: got %.40q, want an integer from 1 to %d", text, maxRows)
}

func parseQuery(parameters url.Values) (Query, error) {
	rows, err := strconv.Atoi(cmp.Or(parameters.Get("rows"), "100"))
	if err != nil {
		return Query{}, invalidRows(parameters.Get("rows"))
	}
	q := Query{Sort: cmp.Or(parameters.Get("sort"), "bytes"), Rows: rows}
	return q, q.Check()
}

// Gather returns the snapshot for the parameters sort and rows. Its memory is added to the reservation of ctx.
func Gather(ctx context.Context, c *admin.Client, parameters url.Values) (*Snapshot, error) {
	q, err := parseQuery(parameters)
	if err != nil {
		return nil, msg.Errorf(kerr.InvalidRequest, "%v", err)
	}
	image := c.Image()
	encoded, size := requestReports(c, image)
	if !budget.FromContext(ctx).Grow(ctx.Done(), expansion*size) {
		return nil, msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for memory: try again")
	}
	all := newSum(image.TopicByID)
	for _, n := range image.Nodes() {
		var r activity.Report
		if json.Unmarshal(encoded[n.ID], &r) == nil {
			all.add(n.ID, &r)
		} else if !n.Fenced {
			all.missing = append(all.missing, n.ID)
		}
	}
	return all.snapshot(q), nil
}

// requestReports returns the reports that arrive in time, and their total size.
func requestReports(c *admin.Client, image *metadata.Image) (encoded map[msg.NodeID][]byte, size int) {
	encoded = map[msg.NodeID][]byte{}
	done := make(chan struct{})
	g := route.NewGather(c.Clock, reportTimeout, func(int) { close(done) })
	for _, n := range image.Nodes() {
		if n.Fenced {
			continue
		}
		q, deliver := &msg.ReadActivity{}, g.Expect()
		q.Done = func(err error) {
			deliver(func() {
				if err == nil {
					encoded[n.ID], size = q.Report, size+len(q.Report)
				}
			})
		}
		if err := c.At(n.ID, msg.ActivityName).Post(q); err != nil {
			q.Refuse(err)
		}
	}
	g.Seal()
	<-done
	return encoded, size
}
