package quota

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/units"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "quota",
		Short: "List, set and remove quotas of users, clients and addresses",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), setCommand(s), removeCommand(s))
	return c
}

const quotaEntities = "WHOM is user:NAME, client-id:ID, user:NAME,client-id:ID or ip:ADDRESS. The name * stands for all that have no " +
	"quota of their own. A name with commas needs double quotes, unless it is that of a certificate: user:CN=ann,OU=billing."

// limitedEntity parses what a quota applies to.
func limitedEntity(text string) (kadm.ClientQuotaEntity, error) {
	var entity kadm.ClientQuotaEntity
	for _, part := range cli.RejoinNames(strings.Split(text, ",")) {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		kind, name, _ := strings.Cut(part, ":")
		if name == "" || cli.OpenQuote.MatchString(part) || !slices.Contains([]string{"user", "client-id", "ip"}, kind) {
			return nil, cli.Misusef("%q: want user:NAME, client-id:ID or ip:ADDRESS, with double quotes around a name that has commas",
				part)
		}
		one := kadm.ClientQuotaEntityComponent{Type: kind}
		if name != "*" {
			one.Name = &name
		}
		entity = append(entity, one)
	}
	return entity, nil
}

// checkUserName rejects a principal in the place of a user's name, since its quota would limit nobody.
func checkUserName(entity kadm.ClientQuotaEntity) error {
	for _, one := range entity {
		if one.Type != "user" || one.Name == nil {
			continue
		}
		switch kind, name, _ := strings.Cut(*one.Name, ":"); {
		case name != "" && kind == auth.GroupType:
			return cli.Misusef("user:%s: a quota can't apply to a group; set it for each member, or for user:*", *one.Name)
		case name != "" && kind == "User":
			return cli.Misusef("user:%s: a quota names a user without its type; write user:%s", *one.Name, name)
		}
	}
	return nil
}

func entityText(entity kadm.ClientQuotaEntity) string {
	var parts []string
	for _, one := range entity {
		name := "*"
		if one.Name != nil {
			name = *one.Name
		}
		parts = append(parts, one.Type+":"+name)
	}
	slices.Sort(parts)
	slices.Reverse(parts) // the user comes first
	return strings.Join(parts, ",")
}

// shownQuota is a line of quota list.
type shownQuota struct {
	Whom  string  `json:"whom"`
	Limit string  `json:"limit"`
	Value float64 `json:"value"`
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{Use: "list", Short: "List all quotas", Args: cli.Arguments(cobra.NoArgs)}
	c.RunE = func(c *cobra.Command, _ []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		quotas, err := admin.DescribeClientQuotas(c.Context(), false, nil)
		if err != nil {
			return fmt.Errorf("listing quotas: %w", err)
		}
		all := []shownQuota{}
		for _, q := range quotas {
			for _, v := range q.Values {
				all = append(all, shownQuota{entityText(q.Entity), v.Key, v.Value})
			}
		}
		slices.SortFunc(all, func(a, b shownQuota) int { return strings.Compare(a.Whom+"\x00"+a.Limit, b.Whom+"\x00"+b.Limit) })
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		rows := [][]string{{"WHOM", "LIMIT", "VALUE"}}
		for _, q := range all {
			rows = append(rows, []string{q.Whom, q.Limit, strconv.FormatFloat(q.Value, 'f', -1, 64)})
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.RemoteFlags(c, &r)
	return c
}

func setCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, &cobra.Command{
		Use:   "set WHOM LIMIT=VALUE…",
		Short: "Set quotas",
		Long: "Sets quotas, which apply on each node. " + quotaEntities +
			"\n" +
			"The limits are Kafka's: producer_byte_rate, consumer_byte_rate (bytes per second, such as 10MiB), request_percentage,\n" +
			"controller_mutation_rate, and connection_creation_rate for addresses.",
		Example: "  troupe quota set user:ann producer_byte_rate=10MiB consumer_byte_rate=20MiB\n" +
			"  troupe quota set 'user:*' request_percentage=50",
		Args: cli.Arguments(cobra.MinimumNArgs(2)),
	}, "set", func(text string) (op kadm.AlterClientQuotaOp, err error) {
		key, value, _ := strings.Cut(text, "=")
		op.Key = key
		if op.Value, err = quotaValue(value); err != nil {
			err = cli.Misusef("%s: %w", text, err)
		}
		return op, err
	})
}

func removeCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, &cobra.Command{
		Use: "remove WHOM LIMIT…", Short: "Remove quotas", Long: "Removes quotas. " + quotaEntities,
		Args: cli.Arguments(cobra.MinimumNArgs(2)),
	}, "removed", func(key string) (kadm.AlterClientQuotaOp, error) {
		return kadm.AlterClientQuotaOp{Key: key, Remove: true}, nil
	})
}

// changeCommand completes a command whose arguments, after the first one, are changes of a limit.
func changeCommand(s cli.Shell, c *cobra.Command, done string, parse func(string) (kadm.AlterClientQuotaOp, error)) *cobra.Command {
	var r cli.Remote
	c.RunE = func(c *cobra.Command, args []string) error {
		entity, err := limitedEntity(args[0])
		if err != nil {
			return err
		}
		entry := kadm.AlterClientQuotaEntry{Entity: entity}
		for _, text := range args[1:] {
			op, err := parse(text)
			if err == nil && !op.Remove {
				err = checkUserName(entity)
			}
			if err != nil {
				return err
			}
			entry.Ops = append(entry.Ops, op)
		}
		cl, err := r.Connect(c.Context())
		admin, err := r.AsAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		absent, err := alterQuotas(c.Context(), admin, entry)
		if err != nil {
			return fmt.Errorf("changing the quotas of %s: %w", entityText(entity), err)
		}
		propagation.AwaitQuotas(c.Context(), cl)
		changed := changedQuotas{Whom: entityText(entity)}
		for _, op := range entry.Ops {
			switch {
			case slices.Contains(absent, op.Key):
				cli.NoteAbsent(c, fmt.Sprintf("%s has no %s", changed.Whom, op.Key))
			case op.Remove:
				changed.Removed = append(changed.Removed, op.Key)
			default:
				changed.Set = append(changed.Set, op.Key)
			}
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), changed)
		}
		limits := wording.Counted(int64(len(entry.Ops)-len(absent)), "limit")
		fmt.Fprintf(c.OutOrStdout(), "%s %s for %s\n", done, limits, cli.Printable(changed.Whom, ""))
		return nil
	}
	s.RemoteFlags(c, &r)
	return c
}

// changedQuotas is the output of quota set and quota remove.
type changedQuotas struct {
	Whom    string   `json:"whom"`
	Set     []string `json:"set,omitempty"`
	Removed []string `json:"removed,omitempty"`
}

// alterQuotas returns the quotas that were to be removed, and were not set.
func alterQuotas(ctx context.Context, admin *kadm.Client, change kadm.AlterClientQuotaEntry) (absent []string, err error) {
	if absent, err = kafkaclient.AbsentQuotas(ctx, admin, change); err != nil {
		return nil, err
	}
	answers, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{change})
	if err != nil {
		return nil, err
	}
	return absent, kafkaclient.SayWhy(answers[0].Err, answers[0].ErrMessage)
}

// quotaValue parses a number, or a size such as 10MiB.
func quotaValue(text string) (float64, error) {
	number := strings.TrimRight(text, "KMGiB") // unlike a size, it may be a fraction
	factor, unitErr := units.ParseBytes("1" + text[len(number):])
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || unitErr != nil || !(value > 0) || value > 1e18 {
		return 0, errors.New("want LIMIT=VALUE with a number above 0, or a size such as 10MiB")
	}
	return value * float64(factor), nil
}
