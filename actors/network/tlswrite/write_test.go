package tlswrite

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// countingConn counts what TLS writes to the network.
type countingConn struct {
	net.Conn
	writes, bytes int
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.writes++
	c.bytes += len(p)
	return c.Conn.Write(p)
}

// connect returns both ends of a connection after its handshake, and the counters of the near end since then.
func connect(t *testing.T) (near, far *tls.Conn, sent *countingConn) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	a, b := net.Pipe()
	t.Cleanup(func() { _, _ = a.Close(), b.Close() })
	sent = &countingConn{Conn: a}
	near = tls.Server(Socket(sent), &tls.Config{SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}})
	far = tls.Client(b, &tls.Config{InsecureSkipVerify: true})
	go func() { _ = far.Handshake() }() // the near end reports a failure
	if err := near.Handshake(); err != nil {
		t.Fatal(err)
	}
	sent.writes, sent.bytes = 0, 0
	return near, far, sent
}

func TestPiecesArriveInFullRecordsAndFewWrites(t *testing.T) {
	const recordOverhead = 22
	for name, c := range map[string]struct {
		sizes           []int
		records, writes int
	}{
		"nothing":            {[]int{0}, 0, 0},
		"one piece":          {[]int{10}, 1, 1},
		"many partitions":    {slices.Repeat([]int{40, 300}, 100), 3, 1},
		"empty pieces":       {[]int{0, recordBytes, 0, recordBytes, 0}, 2, 1},
		"one byte more":      {[]int{recordBytes - 1, 2}, 2, 1},
		"exactly one write":  {[]int{writeBytes}, 8, 1},
		"large among others": {[]int{70, 2 * writeBytes, 5}, 17, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // fails if the reader waits for bytes that are held back
				near, far, sent := connect(t)
				var pieces [][]byte
				for _, size := range c.sizes {
					pieces = append(pieces, make([]byte, size))
					_, _ = rand.Read(pieces[len(pieces)-1])
				}
				want, written := slices.Concat(pieces...), make(chan error, 1)
				go func() { written <- Buffers(near, pieces) }()
				got := make([]byte, len(want))
				if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("got other bytes or the error %v, want the %d that were written", err, len(want))
				}
				if err := <-written; err != nil {
					t.Fatal(err)
				}
				if records := (sent.bytes - len(want)) / recordOverhead; records != c.records || sent.writes != c.writes {
					t.Errorf("got %d records in %d writes, want %d in %d", records, sent.writes, c.records, c.writes)
				}
			})
		})
	}
}

func TestCloseInterruptsAWriteThatNobodyReads(t *testing.T) {
	for _, size := range []int{2 * recordBytes, 2 * writeBytes} {
		synctest.Test(t, func(t *testing.T) {
			near, _, _ := connect(t)
			began, written := time.Now(), make(chan error, 1)
			go func() { written <- Buffers(near, [][]byte{make([]byte, size)}) }()
			synctest.Wait()
			_ = near.Close()
			if err := <-written; err == nil || time.Since(began) > 0 {
				t.Errorf("%d bytes: got %v after %v in virtual time, want an error at once", size, err, time.Since(began))
			}
		})
	}
}
