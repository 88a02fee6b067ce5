package ports

import (
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const childVariable = "TROUPE_TEST_PORTS_CHILD"

func TestNobodyElseGetsThem(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		os.Stdout.WriteString("\n" + strings.Join(Free(t, 100), " ") + "\n")
		return
	}
	all := Free(t, 100)
	if more := Free(t, 200); slices.ContainsFunc(more, func(a string) bool { return slices.Contains(all, a) }) {
		t.Error("an address was given twice")
	}
	child := exec.Command(os.Args[0], "-test.run=^TestNobodyElseGetsThem$")
	child.Env = append(os.Environ(), childVariable+"=1", "TMPDIR="+t.TempDir()) // as another user has
	out, err := child.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	theirs := strings.Fields(strings.Split(string(out), "\n")[1])
	if len(theirs) != 100 || slices.ContainsFunc(theirs, func(a string) bool { return slices.Contains(all, a) }) {
		t.Errorf("another binary gets %v", theirs)
	}
}

// A process that a test has stopped listens on nothing, and its clients must not find another one at its address.
func TestAddressStaysReservedWhileItsTestRuns(t *testing.T) {
	kept := Free(t, 1)[0]
	for range 3 {
		t.Run("another test", func(t *testing.T) {
			if slices.Contains(Free(t, size-1), kept) {
				t.Errorf("%s was given again", kept)
			}
		})
	}
}

func TestWhatIsInUseIsPassedOver(t *testing.T) {
	var left net.Listener
	if !t.Run("a test that leaves a listener behind", func(t *testing.T) {
		var err error
		if left, err = net.Listen("tcp", Free(t, 1)[0]); err != nil {
			t.Fatal(err)
		}
	}) {
		return
	}
	defer left.Close()
	all := len(own.first) * size
	own.next = (own.next + all - 1) % all // as if it had gone round
	if got := Free(t, 1)[0]; got == left.Addr().String() {
		t.Errorf("got %s, want an address on which nobody listens", got)
	}
}

func TestNoOtherBinaryClaimsAReservedAddress(t *testing.T) {
	if address := os.Getenv(childVariable); address != "" {
		if Claim(t, address) {
			t.Errorf("got %s, want it reserved for the parent", address)
		}
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"="+Free(t, 1)[0])
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAddressOfAnotherProgramIsNotClaimed(t *testing.T) {
	l, err := net.Listen("tcp", address(0))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if Claim(t, l.Addr().String()) {
		t.Errorf("got %s, want none on which somebody listens", l.Addr())
	}
}
