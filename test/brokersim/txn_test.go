package brokersim_test

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// TestTransfers holds that transactions move money without loss while clients replace each other, and coordinators move.
func TestTransfers(t *testing.T) {
	long.Test(t)
	c := brokersim.New(t, brokersim.Seed(1))
	c.Transfer("accounts", 3)
	c.HandOver()
	c.Run(20 * time.Second)
	c.Check()
}

// TestChain holds that each record is processed exactly once, while members come and go.
func TestChain(t *testing.T) {
	long.Test(t)
	c := brokersim.New(t, brokersim.Seed(1))
	c.Chain("chain", 3)
	c.ClassicChain("classic", 3)
	c.Run(20 * time.Second)
	c.Check()
}
