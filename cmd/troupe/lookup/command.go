package lookup

import (
	"bufio"
	"encoding/base64"
	"errors"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/consume"
	"github.com/troupe/troupe/gateway/client"
)

// lookingUp holds the flags of lookup.
type lookingUp struct {
	cli.Remote
	partition int32 // -1: chosen by key
	encoding  string
	format    string
}

func Command(s cli.Shell) *cobra.Command {
	q := lookingUp{}
	c := &cobra.Command{
		Use:   "lookup TOPIC KEY",
		Short: "Print the latest record of a key",
		Long: "lookup prints the latest record of a key, in a topic with conditional.writes=key. It exits with 4 if the key has no\n" +
			"record, or was deleted by a tombstone.\n\n" + consume.FormatHelp,
		Example: "  troupe lookup accounts alice\n" +
			"  troupe lookup accounts alice --format '%o\\n'\n" +
			"  troupe lookup accounts alice --json",
		Args: cli.Arguments(cobra.ExactArgs(2)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&q.Remote)
	c.RunE = func(c *cobra.Command, args []string) error { return q.run(c, args[0], args[1]) }
	s.RemoteFlags(c, &q.Remote)
	f := c.Flags()
	f.Int32VarP(&q.partition, "partition", "p", -1, "the partition to look in (default: chosen by the key)")
	f.StringVar(&q.encoding, "key-encoding", "text", "how KEY is written: text or base64")
	f.StringVar(&q.format, "format", `%v\n`, "how to print the record")
	c.MarkFlagsMutuallyExclusive("json", "format")
	return c
}

func (q *lookingUp) run(c *cobra.Command, topic, text string) error {
	format, err := consume.ParseFormat(q.format, "")
	if err != nil {
		return cli.Misusef("--format %s: %w", q.format, err)
	}
	key := append([]byte{}, text...)
	switch q.encoding {
	case "text":
	case "base64":
		if key, err = base64.StdEncoding.DecodeString(text); err != nil {
			return cli.Misusef("--key-encoding base64: the key %q is not in base64", text)
		}
	default:
		return cli.Misusef("--key-encoding %s: want text or base64", q.encoding)
	}
	cl, err := q.Open(c.Context())
	if err != nil {
		return err
	}
	defer cl.Close()
	var m client.Message
	if c.Flags().Changed("partition") {
		m, err = client.LookupIn(c.Context(), cl, client.TopicPartition{Topic: topic, Partition: q.partition}, key)
	} else {
		m, err = client.Lookup(c.Context(), cl, topic, key)
	}
	switch {
	case errors.Is(err, client.ErrKeyAbsent):
		return &cli.ExitError{Code: cli.ExitUnmet, Err: err}
	case err != nil:
		return err
	case q.AsJSON:
		return cli.PrintJSON(c.OutOrStdout(), consume.ShowRecord(&m))
	}
	w := bufio.NewWriter(c.OutOrStdout())
	format(w, &m)
	return w.Flush()
}
