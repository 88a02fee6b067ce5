package cli

import (
	"os/exec"
	"testing"
)

func TestSuggestedCommandsPassIDsUnchanged(t *testing.T) {
	for _, id := range []string{"orders", "etl-1:7", "", "two words", "it's", "$(touch x)", "a;b|c&d", "*", "`x`", `back\slash`, "Zürich"} {
		got, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+ShellWord(id)).Output()
		if err != nil || string(got) != id {
			t.Errorf("the shell got %q, error %v; want %q", got, err, id)
		}
	}
	if got, want := ShellWord("orders"), "orders"; got != want {
		t.Errorf("got %s, want %s: a plain id needs no quotes", got, want)
	}
}
