package local

import (
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func TestLinkedClustersShareNoPort(t *testing.T) {
	p, seen := (&local{nodes: maxLocal, port: 9092}).pair(), map[string]bool{}
	for _, c := range []*local{p.source, p.target} {
		for i := range maxLocal {
			for _, offset := range cli.PortOffsets {
				address := c.address(i+1, offset)
				if seen[address] {
					t.Errorf("got %s twice, want each address once", address)
				}
				seen[address] = true
			}
		}
	}
}
