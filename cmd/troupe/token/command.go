package token

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "token",
		Short: "Create, list, renew and expire delegation tokens, with which programs authenticate as a user",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(createCommand(s), listCommand(s), renewCommand(s), endCommand(s))
	return c
}

// shownToken is a delegation token without its secret.
type shownToken struct {
	ID         string    `json:"id"`
	Owner      string    `json:"owner"`
	Renewers   []string  `json:"renewers,omitempty"`
	Expires    time.Time `json:"expires"`
	MaxExpires time.Time `json:"max_expires"`
}

func createCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var file, owner string
	var renewers []string
	var life time.Duration
	c := &cobra.Command{
		Use:   "create",
		Short: "Create a token, and write it to a client properties file",
		Long: "Creates a delegation token of the user who runs the command, and writes it to a properties file. Kafka " +
			"clients\nread it, and so does --client-config. A token expires after a day, unless it is renewed.",
		Example: "  troupe token create --out job.properties\n  troupe consume orders --client-config job.properties",
		Args:    cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		request := kadm.CreateDelegationToken{MaxLifetime: life}
		if life == 0 {
			request.MaxLifetime = -time.Millisecond // the cluster's limit
		}
		for _, text := range cli.RejoinNames(renewers) {
			p, err := kadmPrincipal(text)
			if err != nil {
				return err
			}
			request.Renewers = append(request.Renewers, p)
		}
		if owner != "" {
			p, err := kadmPrincipal(owner)
			if err != nil {
				return err
			}
			request.Owner = &p
		}
		out, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600) // before there is a secret that could be lost
		if err != nil {
			return fmt.Errorf("creating the file for the token: %w", err)
		}
		token, err := createToken(&r, c, request, out)
		if err = errors.Join(err, out.Close()); err != nil {
			return errors.Join(err, os.Remove(file))
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), showToken(token))
		}
		fmt.Fprintf(c.OutOrStdout(), "created token %s, which expires at %s; %s logs in with it\n", token.TokenID,
			token.ExpiryTimestamp.Format(time.RFC3339), file)
		return nil
	}
	s.RemoteFlags(c, &r)
	c.Flags().StringVar(&file, "out", "token.properties", "the `FILE` to write")
	c.Flags().StringVar(&owner, "owner", "", "create it for another user, `TYPE:NAME`")
	c.Flags().StringSliceVar(&renewers, "renewer", nil, "another user who is allowed to renew it, `TYPE:NAME`")
	c.Flags().DurationVar(&life, "max-life", 0, "how long it can be renewed (default: delegation.token.max.lifetime.ms)")
	return c
}

func createToken(r *cli.Remote, c *cobra.Command, request kadm.CreateDelegationToken,
	out io.Writer) (token kadm.DelegationToken, err error) {
	cl, err := r.Connect(c.Context())
	admin, err := r.AsAdmin(cl, err)
	if err != nil {
		return token, err
	}
	defer admin.Close()
	if token, err = admin.CreateDelegationToken(c.Context(), request); err != nil {
		return token, fmt.Errorf("creating a delegation token: %w", err)
	}
	propagation.AwaitTokens(c.Context(), cl)
	security, err := securityProperties(r)
	if err != nil {
		return token, err
	}
	_, err = fmt.Fprintf(out, "bootstrap.servers=%s\n%ssasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config="+
		"org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\" tokenauth=\"true\";\n",
		strings.TrimPrefix(r.Bootstrap, "kafka://"), security, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	return token, err
}

// securityProperties returns the properties with which a Kafka client connects as this command does.
func securityProperties(r *cli.Remote) (string, error) {
	a, err := r.Access()
	if err != nil || a.TLS == nil {
		return "security.protocol=SASL_PLAINTEXT\n", err
	}
	const encrypted = "security.protocol=SASL_SSL\n"
	if a.Authorities == "" {
		return encrypted, nil
	}
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n\`+"\n")
	if certificates.IsPEM(a.Authorities) {
		return encrypted + "ssl.truststore.type=PEM\nssl.truststore.certificates=" + escape.Replace(strings.TrimSpace(a.Authorities)) +
			"\n", nil
	}
	file, err := filepath.Abs(a.Authorities)
	return encrypted + "ssl.truststore.type=PEM\nssl.truststore.location=" + escape.Replace(file) + "\n", err
}

func kadmPrincipal(text string) (kadm.Principal, error) {
	p, err := cli.PrincipalOf(text)
	if err != nil {
		return kadm.Principal{}, err
	}
	parsed, err := auth.ParsePrincipal(p)
	return kadm.Principal{Type: parsed.Type, Name: parsed.Name}, err
}

func showToken(t kadm.DelegationToken) shownToken {
	shown := shownToken{ID: t.TokenID, Owner: t.Owner.Type + ":" + t.Owner.Name, Expires: t.ExpiryTimestamp.UTC(),
		MaxExpires: t.MaxTimestamp.UTC()}
	for _, p := range t.Renewers {
		shown.Renewers = append(shown.Renewers, p.Type+":"+p.Name)
	}
	return shown
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{
		Use:   "list",
		Short: "List the tokens that you have the permission to describe, without their secrets",
		Args:  cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		tokens, err := admin.DescribeDelegationTokens(c.Context())
		if err != nil {
			return fmt.Errorf("listing delegation tokens: %w", err)
		}
		all, rows := []shownToken{}, [][]string{{"TOKEN", "OWNER", "EXPIRES", "LATEST"}}
		for _, t := range tokens {
			one := showToken(t)
			all = append(all, one)
			rows = append(rows, []string{one.ID, one.Owner, one.Expires.Format(time.RFC3339), one.MaxExpires.Format(time.RFC3339)})
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		cli.NoteIfNone(c, len(all) == 0, "delegation tokens")
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.RemoteFlags(c, &r)
	return c
}

func renewCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, "renew ID", "Renew a token for another day", (*kadm.Client).RenewDelegationToken,
		func(expires time.Time) string { return "renewed until " + expires.Format(time.RFC3339) })
}

func endCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, "end ID", "Expire a token, and close the connections that use it", (*kadm.Client).ExpireDelegationToken,
		func(time.Time) string { return "ended" })
}

// changeExpiry sends a request that changes when a token expires, and returns that time.
type changeExpiry func(admin *kadm.Client, ctx context.Context, hmac []byte, period time.Duration) (time.Time, error)

// changeCommand returns a command that changes a token. Kafka's protocol names a token by its secret, so the command looks it
// up.
func changeCommand(s cli.Shell, use, short string, change changeExpiry, done func(expires time.Time) string) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{Use: use, Short: short, Args: cli.Arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		tokens, err := admin.DescribeDelegationTokens(c.Context())
		if err != nil {
			return fmt.Errorf("looking up delegation token %s: %w", args[0], err)
		}
		for _, t := range tokens {
			if t.TokenID != args[0] {
				continue
			}
			if t.ExpiryTimestamp, err = change(admin, c.Context(), t.HMAC, -time.Millisecond); err != nil {
				return fmt.Errorf("changing delegation token %s: %w", args[0], err)
			}
			if r.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), showToken(t))
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), done(t.ExpiryTimestamp))
			return err
		}
		return fmt.Errorf("there is no delegation token %s that you have the permission to describe; `troupe token list` shows those. "+
			"Another user's token needs Describe on that token, even with Alter on the cluster", args[0])
	}
	s.RemoteFlags(c, &r)
	return c
}
