package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

func (s shell) user() *cobra.Command {
	c := &cobra.Command{
		Use:   "user",
		Short: "Manage authentication: list, add and remove SCRAM users, and change their passwords",
		Args:  holdsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.userList(), s.userAdd(), s.userPassword(), s.userRemove())
	return c
}

// scramMechanisms are those for which a user gets a credential, so that every client can log in.
var scramMechanisms = []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512}

// scramIterations is how often a password is hashed. More makes each login slower for clients and nodes alike.
const scramIterations = 4096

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
	return s.userChange("add NAME", "Add a user", "added user %s\n", func(ctx context.Context, admin *kadm.Client, name string) error {
		exists, err := hasPassword(ctx, admin, name)
		if err == nil && exists {
			err = fmt.Errorf("user %s exists already; change the password with `troupe user password %s`", name, name)
		}
		return err
	})
}

func (s shell) userPassword() *cobra.Command {
	return s.userChange("password NAME", "Change the password of a user, and close its connections", "changed the password of user %s\n",
		func(ctx context.Context, admin *kadm.Client, name string) error {
			exists, err := hasPassword(ctx, admin, name)
			if err == nil && !exists {
				err = noUser(name)
			}
			return err
		})
}

// userChange returns a command that sets a user's password after a check.
func (s shell) userChange(use, short, done string, check func(context.Context, *kadm.Client, string) error) *cobra.Command {
	var r remote
	var p newPassword
	c := &cobra.Command{Use: use, Short: short, Args: arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		name := args[0]
		admin, err := r.admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		if err := check(c.Context(), admin, name); err != nil {
			return err
		}
		password, err := p.read(name)
		if err != nil {
			return misuse{err}
		}
		for _, m := range scramMechanisms {
			credential := []kadm.UpsertSCRAM{{User: name, Mechanism: m, Iterations: scramIterations, Password: password}}
			if err := alterUser(c.Context(), admin, name, nil, credential); err != nil {
				return err
			}
		}
		fmt.Fprintf(c.OutOrStdout(), done, printable(name, ""))
		return nil
	}
	s.remoteTextFlags(c, &r)
	s.newPasswordFlag(c, &p)
	return c
}

func (s shell) userRemove() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove the credentials of a user, and close its connections",
		Long: "Removes the credentials of a user. Its connections and delegation tokens end within a second. ACLs and quotas of the user " +
			"stay; see `troupe acl remove`.",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		admin, err := r.admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		user, err := describeUser(c.Context(), admin, args[0])
		if err != nil {
			return err
		}
		if len(user.CredInfos) == 0 {
			return noUser(args[0])
		}
		for _, credential := range user.CredInfos {
			one := []kadm.DeleteSCRAM{{User: args[0], Mechanism: credential.Mechanism}}
			if err := alterUser(c.Context(), admin, args[0], one, nil); err != nil {
				return err
			}
		}
		fmt.Fprintf(c.OutOrStdout(), "removed user %s\n", printable(args[0], ""))
		return nil
	}
	s.remoteTextFlags(c, &r)
	return c
}

func noUser(name string) error {
	return fmt.Errorf("there is no user %s with a password; `troupe user list` shows all", name)
}

func hasPassword(ctx context.Context, admin *kadm.Client, name string) (bool, error) {
	user, err := describeUser(ctx, admin, name)
	return len(user.CredInfos) > 0, err
}

// describeUser returns a user without credentials if there is none with this name.
func describeUser(ctx context.Context, admin *kadm.Client, name string) (kadm.DescribedUserSCRAM, error) {
	users, err := admin.DescribeUserSCRAMs(ctx, name)
	user := users[name]
	if err == nil && !errors.Is(user.Err, kerr.ResourceNotFound) {
		err = kafkaclient.SayWhy(user.Err, user.ErrMessage)
	}
	if err != nil {
		return user, fmt.Errorf("looking up user %s: %w", name, err)
	}
	return user, nil
}

// alterUser changes one credential of a user, which is all that a request of Kafka's protocol can do.
func alterUser(ctx context.Context, admin *kadm.Client, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	answers, err := admin.AlterUserSCRAMs(ctx, remove, set)
	if err == nil {
		err = kafkaclient.SayWhy(answers[name].Err, answers[name].ErrMessage)
	}
	if err != nil {
		return fmt.Errorf("changing user %s: %w", name, err)
	}
	return nil
}
