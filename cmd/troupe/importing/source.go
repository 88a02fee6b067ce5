package importing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/mirror/cloudauth"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/schemas"
)

// sourceConnector returns what connects to the cluster to copy. Its login comes from --from-config only: that of this cluster is not sent
// there.
func (m *importing) sourceConnector() (_ func(context.Context, ...kgo.Opt) (*kgo.Client, error), err error) {
	c := &clientconfig.Config{}
	if m.fromConfig != "" {
		if c, err = clientconfig.ReadSource(m.fromConfig); err != nil {
			return nil, cli.Misuse(err)
		}
	}
	for _, warning := range c.Warnings {
		fmt.Fprintf(m.says, "warning: %s: %s\n", m.fromConfig, warning)
	}
	bootstrap := cmp.Or(m.from, c.Bootstrap)
	if bootstrap == "" {
		return nil, cli.Misusef("%s has no bootstrap.servers: give --from HOST:PORT", m.fromConfig)
	}
	opts, shared, err := m.sourceLogin(c)
	if err != nil {
		return nil, cli.Misusef("%s: %w", m.fromConfig, err)
	}
	opts = append(opts, m.CommonOptions()...)
	shared = append(shared, kgo.DialTimeout(m.Timeout), cli.FindsLeadersSoon)
	return func(ctx context.Context, franz ...kgo.Opt) (*kgo.Client, error) {
		cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+bootstrap, opts, slices.Concat(franz, shared)...)
		switch err := cloudauth.Explain(c.Mechanism, err); {
		case errors.Is(err, client.ErrOption):
			return nil, cli.Misusef("--from %s: %w", bootstrap, err)
		case errors.Is(err, client.ErrLogin):
			return nil, fmt.Errorf("the cluster to copy: %w; --from-config FILE has the credentials for that cluster", err)
		case err != nil:
			return nil, fmt.Errorf("the cluster to copy: %w", err)
		}
		return cl, nil
	}, nil
}

func (m *importing) sourceLogin(c *clientconfig.Config) ([]client.Option, []kgo.Opt, error) {
	who := &cli.Access{}
	if err := who.Apply(c, m.Shell.Warn); err != nil {
		return nil, nil, err
	}
	if !cloudauth.Handles(c.Mechanism) {
		prompt := cli.Credentials{Shell: m.Shell}
		prompt.Shell.Lookup = func(string) (string, bool) { return "", false }
		err := prompt.ApplyLogin(who)
		return who.Options(), nil, err
	}
	secrets, err := c.Credentials()
	if err != nil {
		return nil, nil, err
	}
	mechanism, err := cloudauth.New(&secrets, clock.System(), m.Shell.Lookup)
	return (&cli.Access{TLS: who.TLS}).Options(), []kgo.Opt{kgo.SASL(mechanism)}, err
}

// schemaWarnings says if the records come without their schemas.
func (m *importing) schemaWarnings(ctx context.Context, o importer.Options) (warnings []string) {
	cl, err := o.Source(ctx)
	if err != nil {
		return []string{schemas.Unchecked(err)}
	}
	defer cl.Close()
	source, here := &schemas.Registry{Client: cl, Clock: clock.System()}, &schemas.Registry{Client: o.Target, Clock: clock.System()}
	if o.Selected(msg.SchemasTopic) && source.Read(ctx) == nil && here.Read(ctx) == nil {
		if !here.Exists() {
			return nil
		}
		if copied, _ := here.IsCopy(ctx); copied { // after an earlier import has finished it, the registries diverge
			return nil
		}
	}
	if warnings, err = schemas.Uncopied(ctx, source, here); err != nil {
		return []string{schemas.Unchecked(err)}
	}
	return warnings
}

// ConnectorOfSource connects to the source that --from and --from-config name, with the timeout of the target.
func ConnectorOfSource(target *cli.Remote, from, fromConfig string,
	warnings io.Writer) (func(context.Context, ...kgo.Opt) (*kgo.Client, error), error) {
	source := importing{from: from, fromConfig: fromConfig, says: warnings}
	source.Shell, source.Timeout = target.Shell, target.Timeout
	return source.sourceConnector()
}
