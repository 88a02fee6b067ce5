package kafkascripts

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/input"
)

const producerFlags = "topic= sync compression-codec= request-required-acks= bootstrap-server|broker-list= " +
	"command-config|producer.config= command-property|producer-property= reader-config= reader-property|property="

// noMarker is a null.marker that no part of a line equals.
const noMarker = "\n"

var readerDefaults = format{
	"parse.key": "false", "key.separator": "\t", "parse.headers": "false", "headers.delimiter": "\t", "headers.separator": ",",
	"headers.key.separator": ":", "ignore.error": "false", "null.marker": noMarker,
	"key.serializer": "", "value.serializer": "", // tutorials set them, and Kafka's reader ignores them
}

func (c *call) produce(ctx context.Context) error {
	f, err := c.readFormat("reader", readerDefaults)
	opts, invalid := c.producerOptions()
	if err := cmp.Or(c.require("topic"), err, invalid); err != nil {
		return err
	}
	c.printDeprecations("Warning:")
	c.warnOfIgnored("partitioner.class", "partitioner.ignore.keys", "transactional.id", "interceptor.classes")
	if err := c.connect(ctx, opts...); err != nil {
		return err
	}
	sent := results{log: c.Err}
	batches, headersSeparator := c.newBatchLimiter(ctx), separatorPattern(f["headers.separator"])
	err = c.eachLine(ctx, func(n int, line string) error {
		r, err := f.parseRecord(line, headersSeparator)
		if err != nil {
			return fmt.Errorf("%w on line number %d: '%s'", err, n, line)
		}
		if c.has("sync") {
			return c.client.ProduceSync(ctx, r).FirstErr()
		}
		if err := batches.makeRoom(context.WithoutCancel(ctx), r); err != nil {
			return err
		}
		c.client.Produce(context.WithoutCancel(ctx), r, sent.expect(n))
		return nil
	})
	return cmp.Or(err, sent.await())
}

func (c *call) producerOptions() ([]kgo.Opt, error) {
	p := c.properties
	p["client.id"] = cmp.Or(p["client.id"], "console-producer")
	if c.has("compression-codec") {
		p["compression.type"] = cmp.Or(c.text("compression-codec"), "gzip")
	}
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(),
		"zstd": kgo.ZstdCompression(),
	}[cmp.Or(p["compression.type"], "none")]
	if !ok {
		return nil, fmt.Errorf("invalid compression: got %q, want none, gzip, snappy, lz4 or zstd", p["compression.type"])
	}
	size, err := strconv.ParseInt(cmp.Or(p["max.request.size"], "1048576"), 10, 32)
	if err != nil {
		return nil, fmt.Errorf("invalid max.request.size: %w", err)
	}
	c.maxRequestSize = int(size)
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(c.text("topic")), kgo.AllowAutoTopicCreation(), kgo.ProducerBatchCompression(codec),
		kgo.ProducerBatchMaxBytes(int32(size)), kgo.RecordDeliveryTimeout(max(c.patience, time.Second)), kgo.UnknownTopicRetries(-1),
	}
	switch acks := cmp.Or(c.text("request-required-acks"), p["acks"], "all"); acks {
	case "all", "-1":
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		// No response names a new leader, and all records are lost until the client has looked it up.
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.MetadataMaxAge(time.Second))
	default:
		return nil, fmt.Errorf("invalid acks: got %q, want all, -1, 0 or 1", acks)
	}
	if c.isDisabled("enable.idempotence") {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	return opts, c.checkClientProperties(producerProperties...)
}

// eachLine visits the lines of standard input until that or ctx ends.
func (c *call) eachLine(ctx context.Context, visit func(n int, line string) error) error {
	r := input.Interruptible(ctx, c.In)
	defer r.Close()
	file, ok := c.In.(*os.File)
	prompt, lines := ok && isatty.IsTerminal(file.Fd()), bufio.NewScanner(r)
	lines.Buffer(nil, math.MaxInt32)
	lines.Split(splitLikeJava())
	for n := 1; ; n++ {
		if prompt {
			c.printf(">")
		}
		more := lines.Scan()
		if ctx.Err() != nil {
			return nil
		}
		if !more || lines.Err() != nil {
			return lines.Err()
		}
		if err := visit(n, lines.Text()); err != nil {
			return err
		}
	}
}

// splitLikeJava ends a line at LF, CR or CRLF, as BufferedReader does. It does not wait for the byte after a CR.
func splitLikeJava() bufio.SplitFunc {
	afterCR := false
	return func(data []byte, atEOF bool) (int, []byte, error) {
		rest := data
		if afterCR {
			rest = bytes.TrimPrefix(data, []byte("\n"))
		}
		if end := bytes.IndexAny(rest, "\r\n"); end >= 0 {
			afterCR = rest[end] == '\r'
			return len(data) - len(rest) + end + 1, rest[:end], nil
		}
		if atEOF && len(rest) > 0 {
			return len(data), rest, nil
		}
		return 0, nil, nil
	}
}

// separatorPattern compiles headers.separator, which is a regular expression. One that is useless as such, like | or +, is plain text.
func separatorPattern(text string) *regexp.Regexp {
	if pattern, err := regexp.Compile(text); err == nil && len(text) > 1 && !pattern.MatchString("") {
		return pattern
	}
	return regexp.MustCompile(regexp.QuoteMeta(text))
}

// parseRecord parses [HEADERS][KEY]VALUE.
func (f format) parseRecord(line string, headersSeparator *regexp.Regexp) (*kgo.Record, error) {
	var err error
	cut := func(text, separator string) (before, after string, found bool) {
		if before, after, found = strings.Cut(text, f[separator]); !found && !f.isOn("ignore.error") {
			err = cmp.Or(err, failf("No %s found", strings.ReplaceAll(separator, ".", " ")))
		}
		return before, after, found
	}
	field := func(enabled, separator string) []byte {
		if !f.isOn(enabled) {
			return nil
		}
		before, after, found := cut(line, separator)
		if found {
			line = after
		}
		return f.nullable(before, found)
	}
	r := &kgo.Record{}
	if headers := field("parse.headers", "headers.delimiter"); headers != nil {
		pairs := headersSeparator.Split(string(headers), -1)
		for len(headers) > 0 && len(pairs) > 0 && pairs[len(pairs)-1] == "" { // as Java's split
			pairs = pairs[:len(pairs)-1]
		}
		for _, pair := range pairs {
			key, value, found := cut(pair, "headers.key.separator")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: f.nullable(value, found)})
		}
	}
	r.Key = field("parse.key", "key.separator")
	r.Value = f.nullable(line, true)
	return r, err
}

func (f format) nullable(text string, present bool) []byte {
	if !present || text == f["null.marker"] {
		return nil
	}
	return []byte(text)
}
