package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const modeConfig = "authorizer.mode"

func modeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var force bool
	c := &cobra.Command{
		Use:   "mode [off|record|on]",
		Short: "Show or set whether ACLs are enforced",
		Long: "Without an argument, mode shows whether ACLs are enforced in the whole cluster. off allows everything. record\n" +
			"allows everything, too, and `troupe acl refused` lists what the ACLs would deny. on enforces them.",
		Args: cli.Arguments(cobra.MaximumNArgs(1)), ValidArgs: []cobra.Completion{"off", "record", "on"},
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 1 && !slices.Contains(c.ValidArgs, args[0]) {
			return cli.Misusef("mode %s: want off, record or on", args[0])
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		var mode string
		if len(args) == 1 { // it is not read back: a node may not have applied it yet, or may now deny the request
			mode, err = args[0], setMode(c.Context(), cl, args[0], force)
		} else {
			var configs map[string]string
			configs, err = brokerConfigs(c.Context(), cl)
			mode = string(auth.ModeIn(configs))
		}
		if err != nil {
			return err
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), map[string]string{"mode": mode})
		}
		fmt.Fprintln(c.OutOrStdout(), mode)
		return nil
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&force, "force", false, "enforce ACLs even if no principal has the permission to change them")
	return c
}

func setMode(ctx context.Context, cl *kgo.Client, mode string, force bool) error {
	if mode == string(auth.On) && !force {
		if err := checkAdministrator(ctx, cl); err != nil {
			return err
		}
	}
	answers, err := kadm.NewClient(cl).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: modeConfig, Value: &mode}})
	if err == nil {
		err = kafkaclient.SayWhy(answers[0].Err, answers[0].ErrMessage)
	}
	if err != nil {
		return fmt.Errorf("setting %s: %w", modeConfig, err)
	}
	propagation.AwaitConfigs(ctx, cl, kmsg.ConfigResourceTypeBroker, "")
	return nil
}

// checkAdministrator returns an error if nobody could change rules once they are on.
func checkAdministrator(ctx context.Context, cl *kgo.Client) error {
	configs, err := brokerConfigs(ctx, cl)
	if err != nil || configs["super.users"] != "" {
		return err
	}
	acls, err := fetchACLs(ctx, cl)
	if err != nil {
		return err
	}
	for _, a := range acls {
		if a.Resource == msg.ClusterACLResource && a.Permission == msg.AllowPermission &&
			(a.Operation == msg.AlterOperation || a.Operation == msg.AllOperations) {
			return nil
		}
	}
	return errors.New("no principal would have the permission to alter the cluster: grant it (`troupe acl add NAME all --cluster`), or " +
		"start the nodes with super.users; --force enforces ACLs nevertheless")
}
