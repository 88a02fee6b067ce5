package nodehealth

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedReportsOfFaultsKeepTheirBytes(t *testing.T) {
	const times = "0000000000000007" + "0000000000000100"
	for released, want := range map[string]report{
		"1000" + times:                      {Status: Status{Stalled: true}},
		"2000" + times:                      {Status: Status{StoreFails: true}},
		"4000" + times:                      {Status: Status{StoreWorks: true}},
		"8000" + times:                      {resuming: true},
		"0000" + times + "01":               {Status: Status{Defects: 1}},
		"0000" + times + "0000050000000302": {paths: pathStates(appendRow(nil, 3, msg.PathFaulty))},
		"0000" + times + "00000001":         {Status: Status{Overloaded: true}},
	} {
		want.asked, want.wall = 7, time.UnixMilli(256)
		data := want.encode()
		if got, _ := decodeReport(data); got != want || hex.EncodeToString(data) != released {
			t.Errorf("got %x, decoded as %+v, want %s and %+v", data, got, released, want)
		}
	}
	if got, ok := decodeReport(make([]byte, 16<<10)); ok {
		t.Errorf("the probe of a new link: got %+v, want it ignored", got)
	}
}

// Release 9957b8f6 reads only the lowest bit of the last byte.
func TestLaterDefectsUseBitsThatTheReleaseIgnores(t *testing.T) {
	for end, want := range map[string]Status{
		"00000002": {Defects: 1 << 8},
		"01000003": {Defects: 1<<8 | 1, Overloaded: true},
	} {
		data := report{Status: want}.encode()
		if got, _ := decodeReport(data); got.Status != want || hex.EncodeToString(data[reportBytes:]) != end {
			t.Errorf("got %x, decoded as %+v, want the end %s and %+v", data, got.Status, end, want)
		}
	}
}

// Release 64298db6 reads nothing behind the byte of Overloaded.
func TestPeersOfDefectsFollowWhatTheReleaseReads(t *testing.T) {
	want := Status{Defects: 1 << 4, DefectPeers: DefectPeers("").With(1<<4, []msg.NodeID{3})}
	const end = "10" + "0000" + "00" + "00" + "0005" + "0000000304"
	data := report{Status: want}.encode()
	if got, _ := decodeReport(data); got.Status != want || hex.EncodeToString(data[reportBytes:]) != end {
		t.Errorf("got %x, decoded as %+v, want the end %s and %+v", data, got.Status, end, want)
	}
}

// Release 052baf3f reads nothing behind DefectPeers.
func TestNamedDefectsFollowWhatTheReleaseReads(t *testing.T) {
	named := NamedDefects("").With("a").With("bc")
	const names = "0005" + "6120626320"
	for end, want := range map[string]Status{
		"00" + "0000" + "00" + "00" + "0000" + names: {NamedDefects: named},
		"10" + "0000" + "00" + "01" + "0005" + "0000000304" + names: {
			Defects: 1 << 4, DefectPeers: DefectPeers("").With(1<<4, []msg.NodeID{3}), NamedDefects: named, Stopping: true},
	} {
		data := report{Status: want}.encode()
		if got, _ := decodeReport(data); got.Status != want || hex.EncodeToString(data[reportBytes:]) != end {
			t.Errorf("got %x, decoded as %+v, want the end %s and %+v", data, got.Status, end, want)
		}
	}
}
