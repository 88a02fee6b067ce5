package cli

import "io"

func (s Shell) Environment() map[string]string {
	env := map[string]string{}
	for _, name := range s.Variables {
		env[name], _ = s.Lookup(name)
	}
	return env
}

// Shell holds the input, output and environment of one invocation, so that tests can replace them.
type Shell struct {
	In     io.Reader
	Out    io.Writer
	Err    io.Writer
	Lookup func(string) (string, bool) // looks up an environment variable
	// Variables are the names of all environment variables.
	Variables []string
}
