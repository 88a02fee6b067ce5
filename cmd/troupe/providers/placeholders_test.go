//troupe:norace

package providers

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/input"
)

// newResolver lists all providers. In options, @ stands for their prefix, and ~ for root.
func newResolver(t *testing.T, root, options string) Resolver {
	options = strings.NewReplacer("@", ListKey+".", "~", root).Replace(options)
	all, err := input.ParseProperties(ListKey + "=env, file,directory,own\n" + options)
	if err != nil {
		t.Fatal(err)
	}
	return Resolver{Configs: all, LookupEnv: func(name string) (string, bool) {
		value, set := map[string]string{"PW": "s3cret", "EMPTY": "", "NESTED": "${env:PW}$1"}[name]
		return value, set
	}}
}

func writeSecrets(t *testing.T) (root string) {
	root = t.TempDir()
	err := errors.Join(os.Mkdir(root+"/a", 0o700), os.Mkdir(root+"/ab", 0o700), os.Symlink(root+"/ab", root+"/a/link"),
		os.WriteFile(root+"/ab/pw", []byte("\ufeffs3cret\r\n"), 0o600),
		os.WriteFile(root+"/ab/all", []byte("\ufeffpw = s3cret\r\na\\:b=c\r\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func TestListedProvidersResolvePlaceholders(t *testing.T) {
	root := writeSecrets(t)
	for _, test := range []struct{ options, text, want string }{
		{"", "a${env:PW}b${env::PW}${env:EMPTY}", "as3cretbs3cret"},
		{"", "${env:NESTED}", "${env:PW}$1"},
		{"", "${file:~/ab/all:pw} ${file:~/ab/all:a:b}", "s3cret c"},
		{"", "${directory:~/ab:pw}", "s3cret"},
		{"", "a${b}c${", "a${b}c${"},
		{"@own.class=" + classPrefix + "EnvVarConfigProvider", "${own:PW}", "s3cret"},
		{"@env.param.allowlist.pattern=X|P.", "${env:PW}", "s3cret"},
		{"@file.param.allowed.paths=~/a,~/ab/all", "${file:~/ab/all:pw}", "s3cret"},
		{"@directory.param.allowed.paths=~/a/link", "${directory:~/ab:pw}", "s3cret"},
	} {
		got, err := newResolver(t, root, test.options).ResolvePassword(strings.ReplaceAll(test.text, "~", root))
		if got != test.want || err != nil {
			t.Errorf("%s with %q: got %q, %v, want %q", test.text, test.options, got, err, test.want)
		}
	}
}

func TestUnresolvedPasswordIsAnErrorWithoutSecrets(t *testing.T) {
	root := writeSecrets(t)
	for _, test := range []struct{ options, text, want string }{
		{"", "a${s3cret:s3cret}", "not in config.providers"},
		{"", "${s3cret}", "is not expanded"},
		{"", "${env:PW}${env:NONE}", "not set"},
		{"", "${env:EMPTY}", "empty"},
		{"", "${env:path:PW}", "without a path"},
		{"", "${file:pw}", "PATH:KEY"},
		{"", "${file:~/none:pw}", "no such file"},
		{"", "${file:~/ab/pw:pw}", "no such key"},
		{"", "${directory:~/a:../ab/pw}", "without a slash"},
		{"", "${own:PW}", "invalid config.providers.own.class"},
		{"@env.class=com.example.Vault", "${env:PW}", "no Java plug-ins"},
		{"@env.param.allowlist.pattern=P|W", "${env:PW}", "does not match"},
		{"@env.param.allowlist.pattern=(", "${env:PW}", "invalid allowlist.pattern"},
		{"@env.param.allowlist=X", "${env:PW}", "did you mean"},
		{"@file.param.allowed.paths=.", "${file:~/ab/all:pw}", "invalid allowed.paths"},
		{"@file.param.allowed.paths=~/a", "${file:~/ab/all:pw}", "within"},
		{"@file.param.allowed.paths=~/a", "${file:~/a/../ab/all:pw}", "within"},
		{"@directory.param.allowed.paths=~/a", "${directory:~/a/link:pw}", "within"},
	} {
		_, err := newResolver(t, root, test.options).ResolvePassword(strings.ReplaceAll(test.text, "~", root))
		if !errors.Is(err, ErrUnresolved) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s with %q: got %v, want %q and no secret", test.text, test.options, err, test.want)
		}
	}
}
