package node

import (
	"context"

	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// budgets limits the bytes that a node holds for clients at the same time.
type budgets struct {
	tails      int64 // write buffers of logs
	requests   int64 // requests of one principal's Kafka clients that are not answered yet
	fetches    int64 // records read for them that are not sent yet
	publishers int64 // messages of NATS clients that are not appended yet, and as much for HTTP clients
}

var defaultBudgets = budgets{tails: wal.DefaultTailMemory, requests: 32 << 20, fetches: 32 << 20, publishers: 32 << 20}

// sum counts the budgets of one principal twice, as all principals together have that much, and publishers for NATS and for HTTP.
func (b budgets) sum() int64 { return b.tails + 2*b.requests + 2*b.fetches + 2*b.publishers }

// budgetsFor returns the usual budgets. They are reduced in proportion if they would exceed half of the memory
// available to the process; 0 means that this is unknown.
func budgetsFor(memory int64) budgets {
	b := defaultBudgets
	if sum := b.sum(); memory > 0 && memory/2 < sum {
		factor := float64(memory/2) / float64(sum)
		for _, budget := range []*int64{&b.tails, &b.requests, &b.fetches, &b.publishers} {
			*budget = int64(float64(*budget) * factor)
		}
	}
	return b
}

// maxExpansion bounds the budget for what requests expand to. Expanding takes processor time, so more would not serve more
// requests, and the page cache has better use for it.
const maxExpansion = 512 << 20

// expansionFor returns the budget for what requests expand to: a quarter of the memory available to the process.
func expansionFor(memory int64) int {
	if memory == 0 {
		return maxExpansion
	}
	return int(min(memory/4, maxExpansion))
}

// backgroundMemory returns the part of that budget for one task that no request pays for. Its waits end with ctx.
func (n *Node) backgroundMemory(ctx context.Context) record.Memory {
	return expand.NewTask(ctx, n.expansion, expand.Background, n.o.Clock)
}

// partitionMemory is backgroundMemory for actors that may block. Those of a simulation must not, and decode one at a time anyway.
func (n *Node) partitionMemory() record.Memory {
	if n.o.Dispatcher != nil {
		return nil
	}
	return n.backgroundMemory(n.lifetime.running)
}
