package long

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Missing ends a test that lacks a program or a permission: it is skipped, or fails if TROUPE_REQUIRE_TOOLS is set.
func Missing(t testing.TB, why error) {
	t.Helper()
	if isSet("TROUPE_REQUIRE_TOOLS") {
		t.Fatal(why)
	}
	t.Skip(why)
}

// NeedCommands makes a test a long one that needs these programs on the PATH.
func NeedCommands(t testing.TB, names ...string) {
	t.Helper()
	Test(t)
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			Missing(t, fmt.Errorf("install %s for this test: %w", name, err))
		}
	}
}

// NeedPython makes a test a long one that needs these Python modules.
func NeedPython(t testing.TB, modules ...string) {
	t.Helper()
	Test(t)
	if out, err := exec.Command("python3", "-c", "import "+strings.Join(modules, ", ")).CombinedOutput(); err != nil {
		Missing(t, fmt.Errorf("install python3 with %s for this test: %w\n%s", strings.Join(modules, " and "), err, out))
	}
}

// NeedJavaScript makes a test a long one that needs these globally installed npm packages. It sets NODE_PATH, so that
// the test's programs find them.
func NeedJavaScript(t testing.TB, modules ...string) {
	t.Helper()
	Test(t)
	root, err := exec.Command("npm", "root", "-g").Output()
	if err != nil {
		Missing(t, fmt.Errorf("install node and npm for this test: %w", err))
	}
	// The value is the same for all tests, and t.Setenv would keep them from running in parallel.
	if err := os.Setenv("NODE_PATH", strings.TrimSpace(string(root))); err != nil {
		t.Fatal(err)
	}
	for _, module := range modules {
		if out, err := exec.Command("node", "-e", fmt.Sprintf("require(%q)", module)).CombinedOutput(); err != nil {
			Missing(t, fmt.Errorf("run `npm install -g %s` for this test: %w\n%s", module, err, out))
		}
	}
}

// NeedBrowser makes a test a long one that drives Chromium with Playwright, and returns the browser's path.
func NeedBrowser(t testing.TB) string {
	t.Helper()
	NeedJavaScript(t, "playwright-core")
	// The headless shell has the same engine, and opens no window with its own pages for each of Playwright's contexts.
	names := []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"}
	if chosen := os.Getenv("CHROMIUM"); chosen != "" {
		names = []string{chosen}
	}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	Missing(t, fmt.Errorf("found no browser among %q: install Chromium, or set CHROMIUM to its path", names))
	return ""
}
