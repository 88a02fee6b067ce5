package sim

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/client"
)

// abortedRecords are added to a backlog with gaps.
const abortedRecords = 6

// publishBacklog publishes the next records. With App.Gaps, all backlogs but the first have aborted records and markers in their middle,
// and end with a marker.
func (x *trial) publishBacklog() { x.publishRecords(backlogRecords, x.app.Gaps) }

func (x *trial) publishRecords(records int, gaps bool) {
	x.publishing <- struct{}{}
	defer func() { <-x.publishing }()
	defer x.reportPanic("App.Record")
	defer x.stage.holdDeliveries()()
	x.exitIfOver()
	plain := records
	if gaps && x.published > 0 {
		plain /= 3
	}
	if _, err := x.publish(x.publisher.PublishAsync, plain, required, "published"); err != nil {
		x.abort("%v", err)
	}
	if plain < records {
		x.publishTransaction(abortedRecords, aborted, "published in a transaction that is aborted")
		x.publishTransaction(records-plain, required, "published in a transaction, between gaps in the offsets")
	}
}

// publishTransaction tolerates errors, which faults of nodes can cause. The next transaction then ends this one, or its timeout does.
func (x *trial) publishTransaction(records int, f fate, event string) {
	p := client.NewTransactionalPublisher(x.client, "troupe-sim-input")
	defer p.Close(x.ctx)
	tx, err := p.Begin(x.ctx)
	if err != nil {
		x.timeline.add("a transaction of the input can't begin: %v", err)
		return
	}
	end := tx.Commit
	if f == aborted {
		end = tx.Abort
	}
	ids, err := x.publish(tx.PublishAsync, records, f, event)
	if err := cmp.Or(err, end(x.ctx)); err != nil {
		x.timeline.add("a transaction of the input has failed: %v", err)
		x.records.setUndecided(ids)
	}
}

func (x *trial) publish(send func(context.Context, client.Message) *client.Future, records int, f fate, event string) ([]string, error) {
	var ids []string
	var futures []*client.Future
	for range records {
		id, m := x.app.Record(x.published)
		x.published++
		m.Topic = cmp.Or(m.Topic, x.app.Topic)
		if id != "" {
			if !x.records.add(id, m, f) {
				x.abort("App.Record has returned the id %q twice: want another one for each record", id)
			}
			x.timeline.addEvent(timelineEvent{text: event, id: id})
		}
		ids, futures = append(ids, id), append(futures, send(x.ctx, m))
	}
	for n, future := range futures {
		ack, err := future.Wait(x.ctx)
		if err != nil {
			return ids, fmt.Errorf("publishing record %q: %w", ids[n], err)
		}
		x.records.setPosition(ids[n], ack)
	}
	return ids, nil
}
