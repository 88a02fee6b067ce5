package auth

import (
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// ListenerConfig returns the value of a static broker config for a listener and a SASL mechanism, "" for any. The most
// specific one counts, as in Kafka:
//
//	listener.name.NAME.MECHANISM.KEY
//	listener.name.NAME.KEY
//	KEY
//
// Names of listeners and mechanisms are compared without regard to case. Without a value it returns the default.
func ListenerConfig(static map[string]string, listener, mechanism, key string) string {
	if value, ok := findListenerConfig(static, listener, mechanism, key); ok {
		return value
	}
	if k, ok := configs.Lookup(msg.BrokerResource, key); ok && k.Default != nil {
		return *k.Default
	}
	return ""
}

// HasListenerConfig reports whether a static broker config is set, for a listener or for all.
func HasListenerConfig(static map[string]string, listener, key string) bool {
	_, ok := findListenerConfig(static, listener, "", key)
	return ok
}

// isSetForListener reports whether a static broker config is set for a single listener.
func isSetForListener(static map[string]string, listener, key string) bool {
	for name := range static {
		if strings.EqualFold(name, "listener.name."+listener+"."+key) {
			return true
		}
	}
	return false
}

func findListenerConfig(static map[string]string, listener, mechanism, key string) (string, bool) {
	ofListener := "listener.name." + listener + "."
	names := []string{ofListener + mechanism + "." + key, ofListener + key, key}
	if mechanism == "" {
		names = names[1:]
	}
	for _, name := range names {
		for set, value := range static {
			if strings.EqualFold(set, name) {
				return strings.TrimSpace(value), true
			}
		}
	}
	return "", false
}
