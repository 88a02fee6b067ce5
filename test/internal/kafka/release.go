package kafka

import (
	"bytes"
	"context"
)

// ReleaseJars is Jars for another release than Version.
func ReleaseJars(ctx context.Context, version string) (string, error) {
	return download(ctx, "kafka-"+version, bytes.ReplaceAll(pom, []byte(Version), []byte(version)))
}
