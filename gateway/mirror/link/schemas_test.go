package link

import "testing"

func TestClustersThatFailOverInTurnTakeDifferentIDs(t *testing.T) {
	for _, last := range []int{0, 7, idBlock - 1, idBlock, 3*idBlock + 5} {
		east, west := firstIDAfterFailover(last, "east", "west"), firstIDAfterFailover(last, "west", "east")
		if min(east, west) <= last+idBlock || max(east-west, west-east) < idBlock {
			t.Errorf("after %d: got %d and %d, want %d ids between any two", last, east, west, idBlock)
		}
	}
}
