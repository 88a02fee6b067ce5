package sim

import (
	"io"

	"github.com/troupe/troupe/test/brokersim"
)

// Option configures the cluster of Test or Search.
type Option brokersim.Option

// Seed sets the first seed. It is 1 by default.
func Seed(n uint64) Option { return Option(brokersim.Seed(n)) }

// Nodes sets the number of nodes. Their ids begin at 1.
func Nodes(n int) Option { return Option(brokersim.Nodes(n)) }

// Compaction has the nodes compact topics. They keep their logs in files for that, which is slower than in memory.
func Compaction() Option { return Option(brokersim.Compaction()) }

// Verbose writes the cluster's events to standard error as they happen.
func Verbose() Option { return Option(brokersim.Verbose()) }

// To writes the cluster's events to w as they happen.
func To(w io.Writer) Option { return Option(brokersim.To(w)) }

type options struct {
	// seed is that of the current run.
	seed    uint64
	cluster []brokersim.Option
}

func configure(opts []Option) (o options) {
	for _, opt := range opts {
		o.cluster = append(o.cluster, brokersim.Option(opt))
	}
	o.seed = brokersim.SeedOf(o.cluster)
	return o
}
