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
	long.NeedCommands(t, "java", "mvn")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	jars, err := Jars(ctx)
	if err != nil {
		long.Missing(t, err)
	}
	return jars
}
