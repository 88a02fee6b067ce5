package user

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/kraft"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/scram"
)

// importCommand holds the flags of user import.
type userImport struct {
	cli.Remote
	replace, exclude []string
	dryRun           bool
}

// importedUser is a line of user import. Action is add, replace or keep.
type importedUser struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
	Action     string   `json:"action"`
}

func importCommand(s cli.Shell) *cobra.Command {
	var u userImport
	c := &cobra.Command{
		Use:   "import PATH...",
		Short: "Add Kafka's SCRAM users with their passwords, from a copy of its metadata log",
		Long: "PATH is a copy of the directory __cluster_metadata-0 of a Kafka node, or the output of\n" +
			"`kafka-dump-log.sh --cluster-metadata-decoder` for its newest .checkpoint file and its .log files; - is standard input.\n" +
			"Only the salted hashes are read, and they are never shown. A user who has a password here keeps it.",
		Example: "  troupe user import ./__cluster_metadata-0 --dry-run\n  troupe user import dump.txt --exclude broker --replace ann",
		Args:    cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error { return u.run(c, args) }
	s.RemoteFlags(c, &u.Remote)
	c.Flags().StringArrayVar(&u.replace, "replace", nil, "give the existing user with this `NAME` the password from Kafka; repeat for more")
	c.Flags().StringArrayVar(&u.exclude, "exclude", nil, "leave out the user with this `NAME`; repeat for more")
	c.Flags().BoolVar(&u.dryRun, "dry-run", false, "only show what would change; change nothing")
	return c
}

func (u *userImport) run(c *cobra.Command, paths []string) error {
	users, err := u.read(c, paths)
	if err != nil {
		return err
	}
	done, err := u.store(c.Context(), users)
	if len(done) == 0 && err != nil {
		return err
	}
	return errors.Join(u.print(c, done), err)
}

func (u *userImport) print(c *cobra.Command, done []importedUser) error {
	if u.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), done)
	}
	results := map[string]string{"add": "added", "replace": "replaced", "keep": "kept, as it has a password here; see --replace"}
	rows := [][]string{{"USER", "MECHANISMS", "RESULT"}}
	for _, one := range done {
		result := results[one.Action]
		if u.dryRun {
			result = "would be " + result
		}
		rows = append(rows, []string{one.User, strings.Join(one.Mechanisms, " "), result})
	}
	return cli.Table(c.OutOrStdout(), rows)
}

// read returns the credentials of the users that are not excluded.
func (u *userImport) read(c *cobra.Command, paths []string) (_ map[string][]msg.ScramCredential, err error) {
	var log kraft.Log
	for _, path := range paths {
		if path == "-" {
			err = log.AddDump("standard input", c.InOrStdin())
		} else {
			err = log.AddPath(path)
		}
		if err != nil {
			return nil, err
		}
	}
	credentials, err := log.Credentials()
	if err != nil {
		return nil, err
	}
	cli.PrintWarnings(c.ErrOrStderr(), log.Warnings)
	if len(credentials) == 0 {
		return nil, errors.New("the metadata log has no SCRAM users; those of PLAIN are in sasl.jaas.config, which Troupe reads, too")
	}
	users := map[string][]msg.ScramCredential{}
	for _, k := range credentials {
		users[k.User] = append(users[k.User], k)
	}
	for _, name := range slices.Concat(u.replace, u.exclude) {
		if users[name] == nil {
			return nil, cli.Misusef("--replace or --exclude names %q, and the metadata log has no such user; nothing was changed", name)
		}
	}
	for _, name := range u.exclude {
		if slices.Contains(u.replace, name) {
			return nil, cli.Misusef("both --replace and --exclude name %q; nothing was changed", name)
		}
		delete(users, name)
	}
	return users, nil
}

// store returns the users that it has dealt with, also with an error.
func (u *userImport) store(ctx context.Context, users map[string][]msg.ScramCredential) ([]importedUser, error) {
	cl, err := u.Connect(ctx)
	admin, err := u.AsAdmin(cl, err)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	here, err := admin.DescribeUserSCRAMs(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing users: %w", err)
	}
	names := slices.Sorted(maps.Keys(users))
	for _, name := range names { // so that a dry run tells, and a real one does not stop halfway
		if err := auth.CheckUserName(name); err != nil && len(here[name].CredInfos) == 0 {
			return nil, fmt.Errorf("%w\nnothing was imported: run the command again with --exclude for this user", err)
		}
	}
	done := []importedUser{}
	for _, name := range names {
		one, present := importedUser{User: name, Action: "keep"}, here[name].CredInfos
		if len(present) == 0 {
			one.Action = "add"
		} else if slices.Contains(u.replace, name) {
			one.Action = "replace"
		}
		for _, k := range users[name] {
			one.Mechanisms = append(one.Mechanisms, kadm.ScramMechanism(k.Mechanism).String())
		}
		if one.Action != "keep" && !u.dryRun {
			if err := scram.SetHashes(ctx, cl, name, users[name], present); err != nil {
				return done, fmt.Errorf("%w\n%d of %d users are done: to continue, run the command again with --replace or --exclude "+
					"for this user", err, len(done), len(users))
			}
		}
		done = append(done, one)
	}
	if !u.dryRun {
		propagation.AwaitUsers(ctx, cl)
	}
	return done, nil
}
