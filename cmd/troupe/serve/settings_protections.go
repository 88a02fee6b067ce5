package serve

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// protectingSettings are those whose variables can remove a node.Protection.
var protectingSettings = []string{
	"kafka", "tls", "peer-tls", "http-tls", "nats-auth", "super-users", "admin-anywhere", "anonymous-recovery", "set",
}

// sources are what settings are resolved from.
type sources struct {
	// parsed has only the flags, the defaults and the name of the file.
	parsed settings
	flags  *pflag.FlagSet
	file   map[string][]string
	lookup func(string) (string, bool)
}

// checkProtections returns an error if variables remove a protection that the file gives the node. Unlike flags, variables are inherited,
// as from an image, so the author of the file may not know of them.
//
// Settings depend on each other, so it compares the result with that for each subset of the variables left out. A subset comes before
// its supersets, so the error names no variable without need.
func (from sources) checkProtections(resolved *settings) error {
	subsets := [][]string{nil}
	for _, name := range protectingSettings {
		if text, _ := from.lookup(cli.Variable(name)); text == "" {
			continue
		}
		for _, smaller := range subsets {
			variables := append(slices.Clone(smaller), cli.Variable(name))
			if lost := from.removedBy(variables, resolved); lost != nil {
				return cli.Misusef("%s would remove what %s requires: %s. To use the file's settings, %s. To override them on purpose, "+
					"use a flag instead", strings.Join(variables, " and "), resolved.file, strings.Join(lost, ", "),
					howToUnset(variables...))
			}
			subsets = append(subsets, variables)
		}
	}
	return nil
}

// howToUnset returns advice that also works for an image, whose variables can be overridden but not always removed.
func howToUnset(variables ...string) string {
	return "leave " + strings.Join(variables, " and ") + " unset or empty (docker run -e " + strings.Join(variables, "= -e ") + "=)"
}

// removedBy names the file's protections that resolved lacks because of some variables. A protection is the file's if the file has its
// setting, or if the node would lack it without the file.
func (from sources) removedBy(variables []string, resolved *settings) (names []string) {
	withFile, withoutFile := from.resolveWithout(variables, from.file), from.resolveWithout(variables, nil)
	actual := resolved.protections()
	ofOthers := actual.LostProtections(withoutFile.protections())
	for _, p := range actual.LostProtections(withFile.protections()) {
		if withFile.origins[p.Setting] == fromFile(resolved.file) || !slices.Contains(ofOthers, p) {
			names = append(names, p.Name)
		}
	}
	return names
}

// resolveWithout returns the settings as they would be without some variables.
func (from sources) resolveWithout(variables []string, file map[string][]string) *settings {
	s, f := new(settings), pflag.NewFlagSet("", pflag.ContinueOnError)
	s.declare(f)
	f.VisitAll(func(flag *pflag.Flag) { flag.Changed = from.flags.Changed(flag.Name) })
	*s = from.parsed
	s.origins = map[string]cli.Origin{}
	// An error is about a value that the variables override, so it does not concern the node. What was merged until then is compared.
	_ = s.merge(f, file, func(name string) (string, bool) {
		if slices.Contains(variables, name) {
			return "", false
		}
		return from.lookup(name)
	})
	return s
}

// protections returns options for node.Options.LostProtections. It reads no certificates.
func (s *settings) protections() *node.Options {
	o := s.options()
	if s.tls != "" {
		o.TLS = new(certificates.Store)
	}
	return &o
}
