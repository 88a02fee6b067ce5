package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe/troupe/wal/objects"
)

// Key is an access key. Token is set for a temporary one.
type Key struct{ ID, Secret, Token string }

// Keys returns the current access key. It is called for every request.
type Keys func(context.Context) (Key, error)

// Bucket is an objects.Store.
type Bucket struct {
	at Location
	// called is the endpoint that gets the requests.
	called    string
	client    *minio.Core
	transport transport
	// checksCRC is nil until the server has shown whether it verifies CRC-32C.
	checksCRC atomic.Pointer[bool]
}

// New returns a bucket without contacting it.
func New(at Location, keys Keys) (*Bucket, error) {
	transport, err := newTransport(at.Endpoint.Scheme == "https")
	if err != nil {
		return nil, err
	}
	return newOver(transport, at, keys)
}

func newOver(transport transport, at Location, keys Keys) (*Bucket, error) {
	called, err := calledEndpoint(at, transport)
	if err != nil {
		return nil, err
	}
	client, err := newClient(at, keys, transport)
	if err != nil {
		return nil, err
	}
	return &Bucket{at: at, called: called, client: client, transport: transport}, nil
}

func newClient(at Location, keys Keys, t transport) (*minio.Core, error) {
	client, err := minio.NewCore(at.Endpoint.Host, &minio.Options{
		Creds: credentials.New(provider(keys)), Secure: at.Endpoint.Scheme == "https", Region: at.Region, Transport: t, MaxRetries: 1,
		BucketLookup: at.addressing,
	})
	if err == nil {
		client.SetS3EnableDualstack(strings.Contains(at.Endpoint.Host, "dualstack."))
	}
	return client, err
}

// provider is a credentials.Provider that leaves caching to Keys.
type provider Keys

func (provider) IsExpired() bool { return true }

func (p provider) Retrieve() (credentials.Value, error) {
	return p.RetrieveWithCredContext(&credentials.CredContext{})
}

func (p provider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	k, err := p(cmp.Or(c.Context, context.Background()))
	return credentials.Value{AccessKeyID: k.ID, SecretAccessKey: k.Secret, SessionToken: k.Token, SignerType: credentials.SignatureV4}, err
}

// Put implements objects.Store.
func (b *Bucket) Put(ctx context.Context, key string, parts ...[]byte) error {
	sum := b.checksumOf(ctx, key, parts)
	return b.explain(objects.Put, key, retryWrite(ctx, func() error { return b.put(ctx, key, parts, sum) }))
}

func (b *Bucket) put(ctx context.Context, key string, parts [][]byte, sum checksum) error {
	content := &body{parts: slices.Clone(parts)}
	defer content.release()
	// The signature covers the checksum, so the content needs no second hash.
	o := minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: b.at.encryption}
	if sum.crc != "" {
		o.UserMetadata = map[string]string{minio.ChecksumCRC32C.Key(): sum.crc}
	}
	_, err := b.client.PutObject(ctx, b.at.Bucket, b.at.Prefix+key, content, sizeOf(parts), sum.md5, "", o)
	return err
}

func sizeOf(parts [][]byte) (size int64) {
	for _, part := range parts {
		size += int64(len(part))
	}
	return size
}

// body reads the caller's memory until it is released. net/http may still read a body after its request has failed.
type body struct {
	mu    sync.Mutex
	parts net.Buffers
}

func (b *body) Read(into []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.parts.Read(into)
}

func (b *body) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.parts = nil
}

// Get implements objects.Store.
func (b *Bucket) Get(ctx context.Context, key string, offset int64, into []byte) error {
	spare, err := retry(ctx, b.transport.dropIdle, func(a attempt) ([]byte, error) {
		if a.first {
			return nil, b.get(a, key, offset, into)
		}
		spare := make([]byte, len(into)) // the first attempt may still be reading
		return spare, b.get(a, key, offset, spare)
	})
	copy(into, spare)
	return b.explain(objects.Get, key, err)
}

var errRangeIgnored = errors.New("the server or a proxy ignores the Range header")

func (b *Bucket) get(a attempt, key string, offset int64, into []byte) error {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+int64(len(into))-1); err != nil {
		return err
	}
	content, info, header, err := b.client.GetObject(a.ctx, b.at.Bucket, b.at.Prefix+key, o)
	if err != nil {
		return err
	}
	defer content.Close()
	if got := cmp.Or(header.Get("Content-Range"), "bytes 0-"); !strings.HasPrefix(got, fmt.Sprintf("bytes %d-", offset)) {
		return fmt.Errorf("got %.40q, want the bytes from %d: %w", got, offset, errRangeIgnored)
	}
	if info.Size >= 0 && info.Size < int64(len(into)) {
		return objects.ErrShort
	}
	_, err = io.ReadFull(a.watch(content), into)
	return err
}

// List implements objects.Store.
func (b *Bucket) List(ctx context.Context, prefix string, visit func(objects.Info) error) error {
	o := minio.ListObjectsOptions{Prefix: b.at.Prefix + prefix, Recursive: true}
	for object := range b.client.ListObjectsIter(ctx, b.at.Bucket, o) {
		if object.Err != nil {
			return b.explain(objects.List, prefix, object.Err)
		}
		if !strings.HasPrefix(object.Key, o.Prefix) || strings.HasSuffix(object.Key, "/") { // some servers list directories
			continue
		}
		if err := visit(objects.Info{Key: object.Key[len(b.at.Prefix):], Size: object.Size}); err != nil {
			return err
		}
	}
	return ctx.Err() // a cancelled listing ends without an error
}

// Delete implements objects.Store.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	err := retryWrite(ctx, func() error {
		return b.client.RemoveObject(ctx, b.at.Bucket, b.at.Prefix+key, minio.RemoveObjectOptions{})
	})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return b.explain(objects.Delete, key, err)
}
