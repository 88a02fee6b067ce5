package providers

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
)

const classPrefix = "org.apache.kafka.common.config.provider."

// provider is one of Kafka's. Each has one parameter, which restricts what it may read.
type provider struct {
	name, class, parameter string
	read                   func(allowed, path, key string) (string, error)
}

func (r Resolver) lists(name string) bool {
	return slices.Contains(input.Split(r.Configs[ListKey], ","), name)
}

// read returns a value of a listed provider. Unlike in Kafka, one with the usual name needs no class.
func (r Resolver) read(name, path, key string) (string, error) {
	all := []provider{
		{"env", "EnvVarConfigProvider", "allowlist.pattern", r.readVariable},
		{"file", "FileConfigProvider", "allowed.paths", readProperty},
		{"directory", "DirectoryConfigProvider", "allowed.paths", readFile},
	}
	prefix := ListKey + "." + name + "."
	class := strings.TrimSpace(r.Configs[prefix+"class"])
	i := slices.IndexFunc(all, func(p provider) bool { return class == classPrefix+p.class || class == "" && name == p.name })
	if i < 0 {
		return "", fmt.Errorf("invalid %sclass: got %q, want %s%s, %s or %s, as there are no Java plug-ins", prefix, class, classPrefix,
			all[0].class, all[1].class, all[2].class)
	}
	parameter := prefix + "param." + all[i].parameter
	for option := range r.Configs { // a misspelled restriction would allow everything
		if strings.HasPrefix(option, prefix) && option != prefix+"class" && option != parameter {
			return "", fmt.Errorf("there is no config %s; did you mean %s?", option, parameter)
		}
	}
	value, err := all[i].read(strings.TrimSpace(r.Configs[parameter]), path, key)
	return strings.TrimRight(value, "\r\n"), err // editors and echo add a line end, which is no part of a secret
}

func (r Resolver) readVariable(pattern, path, name string) (string, error) {
	allowed, err := regexp.MatchString("^(?:"+cmp.Or(pattern, ".*")+")$", name)
	switch {
	case err != nil:
		return "", fmt.Errorf("invalid allowlist.pattern: %w", err)
	case path != "":
		return "", errors.New("want ${PROVIDER:VARIABLE}, without a path or a default")
	case !allowed:
		return "", errors.New("the variable does not match the provider's allowlist.pattern")
	}
	value, set := r.LookupEnv(name)
	if !set {
		return "", errors.New("the environment variable is not set")
	}
	return value, nil
}

func readProperty(allowed, path, key string) (string, error) {
	if err := checkPath(allowed, path); err != nil {
		return "", err
	}
	text, err := input.ReadAnyTextFile(path)
	if err != nil {
		return "", err
	}
	all, err := input.ParseProperties(text)
	if err != nil {
		return "", err
	}
	value, set := all[key]
	if !set {
		return "", errors.New("the file has no such key")
	}
	return value, nil
}

func readFile(allowed, directory, name string) (string, error) {
	if err := checkPath(allowed, directory); err != nil {
		return "", err
	}
	if name != filepath.Base(name) {
		return "", errors.New("want the name of a file in the directory, without a slash")
	}
	// filepath.Join would drop a .. after a symbolic link, and so read another directory than the one that was checked.
	return input.ReadTextFile(directory + "/" + name)
}

// checkPath returns an error unless a path leads to one of allowed.paths or below, after symbolic links. An empty list allows all.
func checkPath(allowed, path string) error {
	if path == "" {
		return errors.New("want ${PROVIDER:PATH:KEY}")
	}
	if allowed == "" {
		return nil
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	for _, root := range input.Split(allowed, ",") {
		resolved, err := filepath.EvalSymlinks(root)
		if err != nil || !filepath.IsAbs(root) {
			return fmt.Errorf("invalid allowed.paths: got %q, want an absolute path that exists", root)
		}
		if below, err := filepath.Rel(resolved, target); err == nil && filepath.IsLocal(below) {
			return nil
		}
	}
	return errors.New("want an absolute path within the provider's allowed.paths")
}
