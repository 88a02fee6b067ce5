package cli

import (
	"fmt"

	"github.com/rs/zerolog"
)

// ParseLogLevel parses the level of a node's log, from trace to error.
func ParseLogLevel(level string) (zerolog.Level, error) {
	l, err := zerolog.ParseLevel(level)
	if err != nil || level == "" || l < zerolog.TraceLevel || l > zerolog.ErrorLevel {
		return l, fmt.Errorf("log-level %s: want trace, debug, info, warn or error", level)
	}
	return l, nil
}
