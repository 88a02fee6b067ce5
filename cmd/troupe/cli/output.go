package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/spf13/cobra"
)

// JSONFlag adds --json.
func JSONFlag(c *cobra.Command, asJSON *bool) {
	c.Flags().BoolVar(asJSON, "json", false, "print JSON")
}

// PrintJSON writes v as one indented JSON value, for programs.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// Table writes aligned rows, for people. The first row is the heading.
func Table(w io.Writer, rows [][]string) error {
	var text bytes.Buffer // a tabwriter writes each cell and each padding separately
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i := range row {
			cells[i] = Printable(row[i], "")
		}
		fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	_ = t.Flush() // a bytes.Buffer does not fail
	_, err := text.WriteTo(w)
	return err
}

// Printable makes text safe for a terminal. Control characters, for example in names that other users have chosen,
// are shown as escapes such as \x1b, except for those in keep.
func Printable(text, keep string) string {
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range text {
		if IsControl(r) && !strings.ContainsRune(keep, r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// IsControl reports whether a terminal would obey a character, instead of showing it.
func IsControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// LocalTime formats a time for people: in their zone, and as flags such as --from take it.
func LocalTime(t time.Time) string { return t.Local().Format("2006-01-02T15:04:05.000Z07:00") }

// NoteAbsent says that a removal has found nothing to remove, which is no failure.
func NoteAbsent(c *cobra.Command, what string) {
	fmt.Fprintf(c.ErrOrStderr(), "nothing to remove: %s\n", Printable(what, ""))
}

// SortedKeys returns the keys of a map in ascending order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// PrintWarnings prints each warning on a line of its own.
func PrintWarnings(to io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(to, "warning:", Printable(warning, "\n"))
	}
}
