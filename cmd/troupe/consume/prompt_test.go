package consume

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func printing(text string) recordFormat {
	return func(w *bufio.Writer, _ *client.Message) { w.WriteString(text) }
}

func TestWritesHaveWholeRecords(t *testing.T) {
	var writes []string
	p := newPrompt(writerFunc(func(b []byte) (int, error) {
		writes = append(writes, string(b))
		return len(b), nil
	}), atomicWrite)
	p.due = true // no timer adds writes
	var want strings.Builder
	const records = 1000
	for i := range records {
		line := strings.Repeat("x", i%100) + "\n"
		if i%250 == 0 {
			line = strings.Repeat("y", 3*atomicWrite) + "\n"
		}
		want.WriteString(line)
		if err := p.write(&client.Message{}, printing(line)); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Flush(); err != nil || strings.Join(writes, "") != want.String() || len(writes) > records/20 {
		t.Fatalf("got %v and %d writes, want all records in at most %d", err, len(writes), records/20)
	}
	for _, text := range writes {
		if !strings.HasSuffix(text, "\n") || len(text) > atomicWrite && strings.Count(text, "\n") > 1 {
			t.Errorf("got a write of %d bytes with %d line ends, want whole records in %d bytes, or one record", len(text),
				strings.Count(text, "\n"), atomicWrite)
		}
	}
}

// watchedOutput calls a function whenever a member begins to wait for its output.
type watchedOutput struct {
	*prompt
	awaited func()
}

func (o watchedOutput) Await(ctx context.Context) error {
	o.awaited()
	return o.prompt.Await(ctx)
}

func TestCommitsWaitForABlockedOutput(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t)
	admin := kadm.NewClient(nodetest.Connect(t, kafka))
	nodetest.Fill(t, kafka, "orders", 3)
	for name, address := range map[string]string{"kafka": "kafka://" + kafka, "nats": "nats://" + nats} {
		for _, every := range []time.Duration{time.Millisecond, time.Hour} {
			group := fmt.Sprint(name, every)
			committed := func() int64 {
				offsets, err := admin.FetchOffsets(t.Context(), group)
				if err != nil {
					t.Errorf("%s: %v", group, err)
				}
				return max(offsets["orders"][0].At, 0)
			}
			whileBlocked := stopWithBlockedOutput(t, address, group, every, committed)
			if afterwards := committed(); whileBlocked != 0 || afterwards != 3 {
				t.Errorf("%s: got the offset %d while the output was blocked and %d afterwards, want 0 and 3", group, whileBlocked,
					afterwards)
			}
		}
	}
}

// stopWithBlockedOutput buffers three records, lets automatic commits pass if they are frequent, and stops the member. Only then does
// it flush the output. It returns the offset that was committed before that.
func stopWithBlockedOutput(t *testing.T, address, group string, every time.Duration, committed func() int64) int64 {
	cl, err := client.Connect(t.Context(), address, client.WithTimeout(hangAfter))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	waits, printed := make(chan struct{}), make(chan struct{})
	out := watchedOutput{newPrompt(io.Discard, atomicWrite), func() {
		select {
		case waits <- struct{}{}:
		case <-time.After(every): // nobody counts
		case <-ctx.Done():
		}
	}}
	out.due = true // only the test flushes
	var member sync.WaitGroup
	member.Go(func() {
		for m, err := range cl.Group(group, []string{"orders"}, client.CommitEvery(every), clientinternal.CommitAfter(out)).Messages(ctx) {
			if err != nil || out.write(&m, printing("x")) != nil || m.Offset == 2 {
				close(printed)
			}
		}
	})
	<-printed
	for i := 0; i < 3 && every < time.Hour; i++ {
		<-waits
	}
	stop()
	whileBlocked := committed()
	_ = out.Flush() // io.Discard does not fail
	member.Wait()
	return whileBlocked
}
