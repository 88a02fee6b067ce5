package consume

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// headPipe takes some writes, as a pipe whose reader then exits.
type headPipe struct{ writes int }

func (p *headPipe) Write(b []byte) (int, error) {
	if p.writes--; p.writes < 0 {
		return 0, syscall.EPIPE
	}
	return len(b), nil
}

func TestWaitingMemberNamesItsGroup(t *testing.T) {
	said, notes := io.Pipe()
	noteWaiting(notes, "billing", 0)
	got, err := bufio.NewReader(said).ReadString('\n')
	if want := "waiting for group billing to assign partitions"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, %v, want it to begin with %q", got, err, want)
	}
}

func TestMemberSaysThatItWaitsForAReaderThatTakesNothing(t *testing.T) {
	said, notes := io.Pipe()
	out := newPrompt(io.Discard, 1)
	out.notes, out.pipe = notes, func() (unread int64, closed bool) { return 1, false }
	if err := out.write(&client.Message{}, func(w *bufio.Writer, _ *client.Message) { w.WriteString("x") }); err != nil {
		t.Fatal(err)
	}
	out.noteIdleReader(0)
	got, err := bufio.NewReader(said).ReadString('\n')
	if want := "waiting until the output is read"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, %v, want it to begin with %q", got, err, want)
	}
}

func TestRecordsInABrokenPipeAreNotCommitted(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t)
	admin := kadm.NewClient(nodetest.Connect(t, kafka))
	nodetest.Fill(t, kafka, "orders", 3)
	for group, address := range map[string]string{"kafka": "kafka://" + kafka, "nats": "nats://" + nats} {
		cl, err := client.Connect(t.Context(), address)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		var q consuming
		q.Timeout = hangAfter
		r := &reading{topic: "orders", out: newPrompt(&headPipe{2}, 1), prepare: func(*client.Message) (recordFormat, error) {
			return func(w *bufio.Writer, _ *client.Message) { w.WriteString("x") }, nil
		}}
		g := cl.Group(group, []string{"orders"}, client.CommitEvery(time.Hour), clientinternal.CommitAfter(r.out))
		err = q.printAsMember(t.Context(), g, r, &backlog{topic: "orders", owned: map[int32]bool{0: true}})
		offsets, fetchErr := admin.FetchOffsets(t.Context(), group)
		if !errors.Is(err, syscall.EPIPE) || fetchErr != nil || offsets["orders"][0].At > 0 {
			t.Errorf("%s: got %v, and the offsets %v, %v; want a broken pipe and no offset", group, err, offsets, fetchErr)
		}
	}
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute
