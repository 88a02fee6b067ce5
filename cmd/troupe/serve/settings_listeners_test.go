package serve

import (
	"strings"
	"testing"
)

func TestListenersMayBeGivenAsKafkaConfigs(t *testing.T) {
	const listeners = "listeners=PLAINTEXT://:9092,SASL_SSL://[::1]:9094"
	for _, args := range [][]string{
		{"--set", listeners},
		{"--set", listeners, "--kafka", "SASL_SSL=[::1]:9094", "--kafka", ":9092"},
	} {
		s, err := resolved(t, args, nil, "")
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		if got, want := strings.Join(s.kafka, " "), "PLAINTEXT=:9092 SASL_SSL=[::1]:9094"; got != want {
			t.Errorf("%v: got %s, want %s", args, got, want)
		}
	}
	for _, args := range [][]string{
		{"--set", listeners, "--kafka", ":9092"},
		{"--set", "advertised.listeners=PLAINTEXT://a:1", "--kafka-advertise", "b:1"},
		{"--set", "listeners=:9092"},
	} {
		if _, err := resolved(t, args, nil, ""); err == nil || !strings.Contains(err.Error(), "listeners") {
			t.Errorf("%v: got %v, want an error about listeners", args, err)
		}
	}
}
