package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Kafka listener closes a connection without a reason if only one side uses TLS. So does a node that is stopping, or a proxy in front of
// one that hangs. To tell them apart, the client tries the other way once, without credentials.

// closedByPeer reports whether the other side has closed or reset a connection.
func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// explainClosed returns the error for a first connection that was closedByPeer. A silent address may have used up ctx's time, and the
// others then get rejectedGrace.
func (b *kafkaBackend) explainClosed(ctx context.Context, err error) error {
	timeout := handshakeTimeout
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		ctx, timeout = context.WithoutCancel(ctx), rejectedGrace
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	responds, advice := b.cfg.respondsWithTLS, needsTLS
	if b.cfg.tls != nil {
		responds, advice = b.cfg.respondsWithoutTLS, lacksTLS
	}
	results := make(chan bool, len(b.seeds.all))
	for _, address := range b.seeds.all {
		go func() { results <- responds(ctx, address) }()
	}
	for range b.seeds.all {
		if <-results {
			return fmt.Errorf("%w: %s", ErrTLS, advice)
		}
	}
	if guess, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok { // its text blames TLS
		err = guess.Unwrap()
	}
	return fmt.Errorf("the connection was closed without a response (%w): check that this is a Kafka listener, and that its node is ready",
		err)
}

func (c *config) respondsWithTLS(ctx context.Context, address string) bool {
	encrypted := config{dial: c.dial, tls: new(tls.Config)}
	err := c.requestVersions(ctx, address, encrypted.dialTLS)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || unverified || explainCertificate(err) != ""
}

func (c *config) respondsWithoutTLS(ctx context.Context, address string) bool {
	return c.requestVersions(ctx, address, renewingDeadlines(c.dial)) == nil
}

// requestVersions sends ApiVersions, which needs no authentication.
func (c *config) requestVersions(ctx context.Context, address string, dial Dialer) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(dial), kgo.ClientID(c.name))
	if err != nil {
		return err
	}
	defer cl.Close()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "troupe", "probe"
	_, err = request.RequestWith(ctx, cl.SeedBrokers()[0])
	return err
}
