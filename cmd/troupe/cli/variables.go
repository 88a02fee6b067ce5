package cli

import "strings"

const RegistryVariable = "TROUPE_REGISTRY"

// Origin is the source of a setting's value.
type Origin string

// FromEnvironment is the origin of a value that the variable of a flag has given.
func FromEnvironment(name string) Origin { return Origin("environment " + Variable(name)) }

// Variable returns the name of a setting's environment variable.
func Variable(name string) string {
	return "TROUPE_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

const NewPasswordVariable = "TROUPE_NEW_PASSWORD"
