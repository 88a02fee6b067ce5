package local

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestAPortThatIsTakenAfterTheCheckGetsAdviceForLocal(t *testing.T) {
	got := withLocalAdvice("troupe: listening for Kafka clients (PLAINTEXT): listen tcp 127.0.0.1:9092: bind: address already in use; " +
		"if another process has the port, choose another with --kafka")
	if !strings.Contains(got, "127.0.0.1:9092: bind: address already in use") || !advisesLocalFlags(got) {
		t.Errorf("got %q, want the cause, and no flags but --port and --data", got)
	}
}

func advisesLocalFlags(text string) bool {
	flags := regexp.MustCompile(`--[a-z-]+`).FindAllString(text, -1)
	slices.Sort(flags)
	return slices.Equal(slices.Compact(flags), []string{"--data", "--port"})
}
