package user

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/aclcheck"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/scram"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "user",
		Short: "Manage authentication: list, add and remove SCRAM users, and change their passwords",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), addCommand(s), passwordCommand(s), removeCommand(s), importCommand(s))
	return c
}

// listedUser is a line of user list.
type listedUser struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{
		Use:   "list",
		Short: "List the users that have a password",
		Args:  cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		users, err := admin.DescribeUserSCRAMs(c.Context())
		if err != nil {
			return fmt.Errorf("listing users: %w", err)
		}
		all, rows := []listedUser{}, [][]string{{"USER", "MECHANISMS"}}
		for _, u := range users.Sorted() {
			one := listedUser{User: u.User}
			for _, credential := range u.CredInfos {
				one.Mechanisms = append(one.Mechanisms, credential.Mechanism.String())
			}
			all, rows = append(all, one), append(rows, []string{one.User, strings.Join(one.Mechanisms, " ")})
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.RemoteFlags(c, &r)
	return c
}

// newPassword holds the flag for the password that a user gets.
type newPassword struct {
	shell cli.Shell
	file  string
}

func newPasswordFlag(s cli.Shell, c *cobra.Command, p *newPassword) {
	p.shell = s
	c.Flags().StringVar(&p.file, "new-password-file", "",
		"`FILE` with the password that the user gets; without it, the password is that of "+cli.NewPasswordVariable+", or is prompted for")
}

func (p *newPassword) read(user string) (string, error) {
	return p.shell.Password(p.file, cli.NewPasswordVariable, "--new-password-file", "New password of "+user)
}

func addCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, "add NAME", "Add a user", "added user %s\n", false)
}

func passwordCommand(s cli.Shell) *cobra.Command {
	return changeCommand(s, "password NAME", "Change the password of a user, close its connections, and end its delegation tokens",
		"changed the password of user %s\n", true)
}

// changeCommand returns a command that sets a user's password. exists says whether the user must exist, or must not.
func changeCommand(s cli.Shell, use, short, done string, exists bool) *cobra.Command {
	var r cli.Remote
	var p newPassword
	var keepTokens, force bool
	c := &cobra.Command{Use: use, Short: short, Args: cli.Arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		name := args[0]
		cl, err := r.Connect(c.Context())
		admin, err := r.AsAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		switch known, err := scram.Credentials(c.Context(), admin, name); {
		case err != nil:
			return err
		case !exists && len(known) > 0:
			return fmt.Errorf("user %s exists already; change the password with `troupe user password %s`", name, name)
		case exists && len(known) == 0:
			return noUser(name)
		}
		password, err := p.read(name)
		if err != nil {
			return cli.Misuse(err)
		}
		static := findStaticUser(c.Context(), cl, name)
		if exists && !force && len(static) > 0 {
			return fmt.Errorf("the password is not changed, since the old one would keep working: %s; to change only the stored one, add "+
				"--force", strings.Join(static, "; "))
		}
		if err := scram.SetPassword(c.Context(), cl, name, password, exists && !keepTokens); err != nil {
			return err
		}
		propagation.AwaitUsers(c.Context(), cl)
		return printChangedUser(&r, c, done, name, static)
	}
	s.RemoteFlags(c, &r)
	newPasswordFlag(s, c, &p)
	if exists {
		c.Flags().BoolVar(&keepTokens, "keep-tokens", false, "leave the user's delegation tokens valid, as for a routine rotation")
		c.Flags().BoolVar(&force, "force", false, "change the stored password even if a node's JAAS config has one for the user")
	}
	return c
}

func removeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var force bool
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove the credentials of a user, and close its connections",
		Long: "Removes the credentials of a user. Its connections and delegation tokens end within a second. ACLs and quotas of the user " +
			"stay; see `troupe acl remove`. Warnings name the queues and delays that depend on the user.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := r.Connect(c.Context())
		admin, err := r.AsAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		known, err := scram.Credentials(c.Context(), admin, args[0])
		if err != nil {
			return err
		}
		if len(known) == 0 {
			return noUser(args[0])
		}
		if !force {
			if err := scram.CheckRemoval(c.Context(), cl, args[0]); err != nil {
				return err
			}
		}
		warnings := aclcheck.Load(c.Context(), cl).RemovingUser(args[0])
		if err := scram.Remove(c.Context(), admin, args[0], known); err != nil {
			return err
		}
		return printChangedUser(&r, c, "removed user %s\n", args[0], warnings)
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&force, "force", false, "remove the stored credentials even if a node's JAAS config has a password for the user")
	return c
}

// changedUser is the output of the commands that change a user.
type changedUser struct {
	User string `json:"user"`
}

func printChangedUser(r *cli.Remote, c *cobra.Command, format, name string, warnings []string) error {
	defer cli.PrintWarnings(c.ErrOrStderr(), warnings)
	if r.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), changedUser{name})
	}
	_, err := fmt.Fprintf(c.OutOrStdout(), format, cli.Printable(name, ""))
	return err
}

// findStaticUser returns a warning for each node that will accept another password for a user than the stored one.
func findStaticUser(ctx context.Context, cl *kgo.Client, name string) (warnings []string) {
	for _, id := range scram.NodesWithStaticUser(ctx, cl, name) {
		warnings = append(warnings, fmt.Sprintf("node %d still accepts the password for %s in its own configuration: change "+
			"sasl.jaas.config or the KAFKA_CLIENT_ variables there, and restart it", id, cli.Printable(name, "")))
	}
	return warnings
}

func noUser(name string) error {
	return fmt.Errorf("there is no user %s with a password; `troupe user list` shows all", name)
}
