package wire

import (
	"fmt"
	"slices"
	"testing"
)

func TestDivertedMessagesBypassTheServerAndPrecedeAFlush(t *testing.T) {
	h := newTestServer(t)
	c := h.open(t, nil)
	all, err := h.client.SubscribeSync("_INBOX.>")
	if err != nil || h.client.FlushTimeout(patience) != nil {
		t.Fatalf("subscribing: %v", err)
	}
	var got, want []string
	c.Divert("_INBOX.near.", func(m *Message) {
		got = append(got, fmt.Sprintf("%s %q %q %v %d", m.Subject, m.Reply, m.Header, m.Header == nil, len(m.Payload)))
	})
	for i, size := range []int{0, 1, pieceSize, 3 * pieceSize, 200} {
		subject, header := fmt.Append(nil, "_INBOX.near.", i), EndHeader(AppendField(AppendHeader(nil), "a", "b"))
		c.PublishReply(subject, []byte("reply"), header, make([]byte, size))
		c.Publish(subject, nil, make([]byte, size))
		want = append(want, fmt.Sprintf(`%s "reply" %q false %d`, subject, header, size), fmt.Sprintf(`%s "" "" true %d`, subject, size))
	}
	c.Publish([]byte("_INBOX.far"), nil, nil)
	flush(t, c)
	if !slices.Equal(got, want) {
		t.Errorf("got the diverted messages %q, want %q", got, want)
	}
	if m, err := all.NextMsg(patience); err != nil || m.Subject != "_INBOX.far" {
		t.Errorf("first at the server: got %v, error %v; want the message to _INBOX.far", m, err)
	}
}

func TestDivertedMessagesArePendingUntilHandled(t *testing.T) {
	c, handling, resume := newTestServer(t).open(t, nil), make(chan struct{}), make(chan struct{})
	c.Divert("_INBOX.", func(*Message) {
		close(handling)
		<-resume
	})
	c.Publish([]byte("_INBOX.a"), nil, make([]byte, 1000))
	<-handling
	if got := c.Pending(); got < 1000 {
		t.Errorf("while the message is handled: got %d pending bytes, want at least 1000", got)
	}
	close(resume)
	flush(t, c)
	if got := c.Pending(); got >= 1000 {
		t.Errorf("afterwards: got %d pending bytes, want less than 1000", got)
	}
}
