package cli

import "strings"

const RegistryVariable = "TROUPE_REGISTRY"

// Origin is the source of a setting's value.
type Origin string

func FromEnvironment(name string) Origin { return Origin("environment " + Variable(name)) }

// Variable returns the name of a setting's environment variable.
func Variable(name string) string {
	return "TROUPE_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

const NewPasswordVariable = "TROUPE_NEW_PASSWORD"
