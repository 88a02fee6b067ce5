package cli

import "github.com/spf13/cobra"

// CompleteGroups provides the shell's completion with the cluster's groups.
func CompleteGroups(r *Remote) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer admin.Close()
		groups, err := admin.ListGroups(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return groups.Groups(), cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteTopics provides the shell's completion with the cluster's topics.
func CompleteTopics(r *Remote) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer admin.Close()
		topics, err := admin.ListTopics(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return topics.Names(), cobra.ShellCompDirectiveNoFileComp
	}
}
