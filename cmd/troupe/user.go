package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/aclcheck"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/scram"
)

func (s shell) user() *cobra.Command {
	c := &cobra.Command{
		Use:   "user",
		Short: "Manage authentication: list, add and remove SCRAM users, and change their passwords",
		Args:  holdsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.userList(), s.userAdd(), s.userPassword(), s.userRemove(), s.userImport())
	return c
}

// listedUser is a line of user list.
type listedUser struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
}

func (s shell) userList() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "list",
		Short: "List the users that have a password",
		Args:  arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		admin, err := r.admin(c.Context())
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
		if r.asJSON {
			return printJSON(c.OutOrStdout(), all)
		}
		return table(c.OutOrStdout(), rows)
	}
	s.remoteFlags(c, &r)
	return c
}

// newPassword holds the flag for the password that a user gets.
type newPassword struct {
	shell shell
	file  string
}

const newPasswordVariable = "TROUPE_NEW_PASSWORD"

func (s shell) newPasswordFlag(c *cobra.Command, p *newPassword) {
	p.shell = s
	c.Flags().StringVar(&p.file, "new-password-file", "",
		"`FILE` with the password that the user gets; without it, the password is that of "+newPasswordVariable+", or is prompted for")
}

func (p *newPassword) read(user string) (string, error) {
	return p.shell.password(p.file, newPasswordVariable, "--new-password-file", "New password of "+user)
}

func (s shell) userAdd() *cobra.Command {
	return s.userChange("add NAME", "Add a user", "added user %s\n", false)
}

func (s shell) userPassword() *cobra.Command {
	return s.userChange("password NAME", "Change the password of a user, close its connections, and end its delegation tokens",
		"changed the password of user %s\n", true)
}

// userChange returns a command that sets a user's password. exists says whether the user must exist, or must not.
func (s shell) userChange(use, short, done string, exists bool) *cobra.Command {
	var r remote
	var p newPassword
	var keepTokens, force bool
	c := &cobra.Command{Use: use, Short: short, Args: arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		name := args[0]
		cl, err := r.connect(c.Context())
		admin, err := r.asAdmin(cl, err)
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
			return misuse{err}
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
		return r.printChangedUser(c, done, name, static)
	}
	s.remoteFlags(c, &r)
	s.newPasswordFlag(c, &p)
	if exists {
		c.Flags().BoolVar(&keepTokens, "keep-tokens", false, "leave the user's delegation tokens valid, as for a routine rotation")
		c.Flags().BoolVar(&force, "force", false, "change the stored password even if a node's JAAS config has one for the user")
	}
	return c
}

func (s shell) userRemove() *cobra.Command {
	var r remote
	var force bool
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove the credentials of a user, and close its connections",
		Long: "Removes the credentials of a user. Its connections and delegation tokens end within a second. ACLs and quotas of the user " +
			"stay; see `troupe acl remove`. Warnings name the queues and delays that depend on the user.",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := r.connect(c.Context())
		admin, err := r.asAdmin(cl, err)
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
		return r.printChangedUser(c, "removed user %s\n", args[0], warnings)
	}
	s.remoteFlags(c, &r)
	c.Flags().BoolVar(&force, "force", false, "remove the stored credentials even if a node's JAAS config has a password for the user")
	return c
}

// changedUser is the output of the commands that change a user.
type changedUser struct {
	User string `json:"user"`
}

func (r *remote) printChangedUser(c *cobra.Command, format, name string, warnings []string) error {
	defer printWarnings(c.ErrOrStderr(), warnings)
	if r.asJSON {
		return printJSON(c.OutOrStdout(), changedUser{name})
	}
	_, err := fmt.Fprintf(c.OutOrStdout(), format, printable(name, ""))
	return err
}

// findStaticUser returns a warning for each node that will accept another password for a user than the stored one.
func findStaticUser(ctx context.Context, cl *kgo.Client, name string) (warnings []string) {
	for _, id := range scram.NodesWithStaticUser(ctx, cl, name) {
		warnings = append(warnings, fmt.Sprintf("node %d still accepts the password for %s in its own configuration: change "+
			"sasl.jaas.config or the KAFKA_CLIENT_ variables there, and restart it", id, printable(name, "")))
	}
	return warnings
}

func noUser(name string) error {
	return fmt.Errorf("there is no user %s with a password; `troupe user list` shows all", name)
}
