//go:build e2e

package avro

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/avro"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
)

const pairs = 4000

func TestVerdictsAreJavas(t *testing.T) {
	long.Test(t)
	jars := kafka.NeedLibrary(t, "org.apache.avro", "avro", "1.12.1")
	g, inputs := &generator{Rand: rand.New(rand.NewPCG(1, 1))}, make([]string, pairs)
	for i := range inputs {
		first, second := g.pair(1 + i%2)
		inputs[i] = first + "\t" + second
	}
	var stderr strings.Builder
	java := kafka.Command(t.Context(), jars, "testdata/Verdicts.java")
	java.Stdin, java.Stderr = strings.NewReader(strings.Join(inputs, "\n")), &stderr
	out, err := java.Output()
	lines := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	if err != nil || len(lines) != pairs {
		t.Fatalf("got %d lines from Java and %v, want %d\n%s", len(lines), err, pairs, &stderr)
	}
	counts := map[string]int{}
	for i, line := range lines {
		first, second, _ := strings.Cut(inputs[i], "\t")
		verdicts := strings.Split(line, "\t")
		counts["valid "+verdicts[0]]++
		checkValidity(t, second, verdicts[0] == "true", i%2 == 0)
		if verdicts[1] != "" {
			counts["compatible "+verdicts[1]]++
			counts["compatible "+verdicts[2]]++
			checkCompatibility(t, second, first, verdicts[1])
			checkCompatibility(t, first, second, verdicts[2])
			checkMeaning(t, second, verdicts[3])
		}
	}
	t.Log(counts)
	for _, verdict := range []string{"valid true", "valid false", "compatible true", "compatible false"} {
		if counts[verdict] < pairs/10 {
			t.Errorf("got %d verdicts %q, want at least %d", counts[verdict], verdict, pairs/10)
		}
	}
}

// checkValidity wants a schema to be valid if Java accepts it. Beyond that, only what the Go library accepts may be valid, as that was
// the parser of earlier releases. Two changes can make a schema that has one form of each, and that neither accepts.
func checkValidity(t *testing.T, text string, inJava, oneChange bool) {
	t.Helper()
	plain, err := avro.Language{}.Store(text, new(schema.Meter))
	if err != nil {
		t.Fatalf("storing %s: %v", text, err)
	}
	_, before := library.Parse(plain, library.WithLaxNames(library.JavaNaming))
	s, err := avro.Language{}.Parse(plain, nil, new(schema.Meter))
	if (inJava || before == nil) && err != nil {
		t.Errorf("got %v, want that it is valid (in Java: %v): %s", err, inJava, text)
	}
	if err != nil {
		return
	}
	if !inJava && before != nil && oneChange {
		t.Errorf("got no error, want one like %q: %s", before, text)
	}
	checkCodec(t, s, text)
}

func checkCodec(t *testing.T, s schema.Schema, text string) {
	t.Helper()
	if _, err := s.Codec(); err != nil {
		t.Errorf("got %v, want a codec: %s", err, text)
	}
	if _, err := avro.Compiled(s); err != nil {
		t.Errorf("got %v, want that the Go client can use the schema: %s", err, text)
	}
}

func checkCompatibility(t *testing.T, reader, writer, want string) {
	t.Helper()
	var both [2]schema.Schema
	for i, text := range []string{reader, writer} {
		var err error
		if both[i], err = (avro.Language{}).ParseStored(text, nil, new(schema.Meter)); err != nil {
			t.Errorf("got %v, want that it is read leniently: %s", err, text)
			return
		}
	}
	problems, err := both[0].Problems(both[1], new(schema.Meter))
	if got := strconv.FormatBool(len(problems) == 0); got != want || err != nil {
		t.Errorf("compatible: got %s %q, %v; want %s\nreader %s\nwriter %s", got, problems, err, want, reader, writer)
	}
}

func checkMeaning(t *testing.T, text, printed string) {
	t.Helper()
	want, _ := avro.Language{}.Meaning(text, nil, new(schema.Meter)) // checkCompatibility reports the error
	if got, err := (avro.Language{}).Meaning(printed, nil, new(schema.Meter)); got != want {
		t.Errorf("the meaning of %s as Java prints it: %v\ngot  %s\nwant %s", text, err, got, want)
	}
}
