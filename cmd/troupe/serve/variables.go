package serve

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// checkVariables finds environment variables that look like settings but are not. If one is almost the name of a
// setting, that is an error, as for a misspelt flag: a node that does not get its seeds would found a cluster of its
// own. The others are returned in strange.
func checkVariables(f *pflag.FlagSet, names []string) (strange []string, err error) {
	known := []string{"TROUPE_BOOTSTRAP", "TROUPE_OPERATOR", cli.RegistryVariable, cli.PasswordVariable, cli.NewPasswordVariable}
	for _, name := range cli.CredentialFlags {
		known = append(known, cli.Variable(name))
	}
	for _, name := range settingNames(f) {
		known = append(known, cli.Variable(name))
	}
	for _, name := range names {
		if !strings.HasPrefix(name, "TROUPE_") || slices.Contains(known, name) || ofKubernetes(name) {
			continue
		}
		if near := input.Nearest(name, known, 1); near != "" {
			return nil, cli.Misusef("there is no setting for the environment variable %s; did you mean %s?", name, near)
		}
		strange = append(strange, name)
	}
	slices.Sort(strange)
	return strange, nil
}

// ofKubernetes reports whether a variable is one of those that Kubernetes sets in containers for a service named
// troupe.
func ofKubernetes(name string) bool {
	return strings.Contains(name, "_SERVICE_") || strings.Contains(name+"_", "_PORT_")
}
