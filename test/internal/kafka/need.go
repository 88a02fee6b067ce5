package kafka

import (
	"context"
	"fmt"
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
	pom := fmt.Appendf(nil, `<project><modelVersion>4.0.0</modelVersion><groupId>troupe</groupId><artifactId>library</artifactId>
<version>1</version><packaging>pom</packaging><dependencies><dependency><groupId>%s</groupId><artifactId>%s</artifactId>
<version>%s</version></dependency></dependencies></project>`, group, artifact, version)
	return need(t, func(ctx context.Context) (string, error) { return download(ctx, artifact+"-"+version, pom) })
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
