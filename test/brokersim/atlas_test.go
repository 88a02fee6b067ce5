package brokersim_test

import (
	"testing"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// Every node's disk is damaged, one after the other: a bit of the synced data flips, or all of it is lost. The other
// replicas repair a damaged log, and fill a lost disk again.
func TestDamagedDisksAreRepaired(t *testing.T) {
	long.Test(t)
	p, err := brokersim.ParsePlan(`
seed 3
nodes 3
for 50s
knobs files=true partitions=4 producers=4 pause=100ms
work orders
at 5s rot 1 for 2s
at 15s wipe 2 for 1s
at 15s rot 3 for 2s # is put off until node 2 has everything again
at 36s rot 2 for 1s`)
	if err != nil {
		t.Fatal(err)
	}
	o, err := brokersim.Play(p)
	if err != nil {
		t.Fatal(err)
	}
	if o.Broken != nil {
		t.Fatalf("%v\n%s", o.Broken, o.Trace.Last(60))
	}
	for mark, times := range map[string]int{"a bit flipped in what was synced": 3, "a damaged file was fetched anew": 3,
		"a disk was lost": 1} {
		if o.Marks[mark] != times {
			t.Errorf("%s: %d times, not %d", mark, o.Marks[mark], times)
		}
	}
}

// Bits flip on the disks of two nodes, one after the other. Neither replica can lead without the other, so the intact
// one continues alone until a new replica has taken the place of the damaged one.
func TestDamagedReplicaOfTwoIsReplaced(t *testing.T) {
	long.Test(t)
	p, err := brokersim.ParsePlan(`
seed 7
nodes 2
for 60s
knobs files=true partitions=4 producers=4 pause=100ms
work orders
at 5s rot 1 for 2s
at 15s rot 2 for 2s # is put off until node 1 has everything again
at 30s rot 1 for 1s`)
	if err != nil {
		t.Fatal(err)
	}
	o, err := brokersim.Play(p)
	if err != nil {
		t.Fatal(err)
	}
	if o.Broken != nil {
		t.Fatalf("%v\n%s", o.Broken, o.Trace.Last(60))
	}
	if rotted, anew := o.Marks["a bit flipped in what was synced"], o.Marks["a damaged file was fetched anew"]; rotted != 3 || anew != 3 {
		t.Errorf("%d bits flipped, not 3, and %d files were fetched anew", rotted, anew)
	}
}

// The disks of two nodes are set back to what they had five seconds before, one after the other. The nodes must notice
// that their replicas are obsolete, and get new ones.
func TestOlderDiskGetsNewReplicas(t *testing.T) {
	long.Test(t)
	for _, files := range []string{"false", "true"} {
		p, err := brokersim.ParsePlan(`
seed 4
nodes 3
for 40s
knobs partitions=4 producers=4 pause=100ms files=` + files + `
work orders
at 3s old-disk 1 for 5s
at 8.2s old-disk 2 for 5s # copied when node 1 has everything again`)
		if err != nil {
			t.Fatal(err)
		}
		o, err := brokersim.Play(p)
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken != nil {
			t.Fatalf("files=%s: %v\n%s", files, o.Broken, o.Trace.Last(60))
		}
		if back := o.Marks["a disk was put back to an older copy"]; back != 2 {
			t.Errorf("files=%s: %d disks were put back, not 2", files, back)
		}
		if o.Marks["a replica found out that it had forgotten"] == 0 {
			t.Errorf("files=%s: no replica found out that it had forgotten", files)
		}
	}
}
