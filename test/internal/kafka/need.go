package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// Need makes a test a long one that needs Java, Maven and Kafka's jars, and returns their class path.
func Need(t testing.TB) string {
	t.Helper()
	return need(t, Jars)
}

// NeedLibrary is Need for another library from Maven Central.
func NeedLibrary(t testing.TB, group, artifact, version string) string {
	t.Helper()
	return need(t, func(ctx context.Context) (string, error) { return Library(ctx, group, artifact, version) })
}

func need(t testing.TB, jarsOf func(context.Context) (string, error)) string {
	t.Helper()
	long.NeedCommands(t, "java", "mvn")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	jars, err := jarsOf(ctx)
	if err != nil {
		long.Missing(t, err)
	}
	return jars
}
