package figures

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// Table collects measurements. It has a row for each figure and a column for each contender.
type Table struct {
	// Quotients are the last columns. One is left out unless the table has both its operands.
	Quotients []Quotient
	// Rows says what the rows are, if they are not figures.
	Rows string

	columns, rows []string
	values        map[[2]string][]float64
}

// Quotient is a column that divides the median of one column by that of another. It also has the range of the single rounds' ratios.
type Quotient struct{ Column, Ours, Theirs string }

// Dividing returns the quotient of two columns, named after them.
func Dividing(ours, theirs string) []Quotient {
	return []Quotient{{ours + " ÷ " + theirs, ours, theirs}}
}

// Add adds one measurement of a figure.
func (t *Table) Add(row, column string, v float64) {
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
	if t.values == nil {
		t.values = map[[2]string][]float64{}
	}
	t.values[[2]string{row, column}] = append(t.values[[2]string{row, column}], v)
}

// Empty reports whether nothing was added.
func (t *Table) Empty() bool { return len(t.rows) == 0 }

// Print writes the medians.
func (t *Table) Print(w io.Writer) {
	columns := slices.Clone(t.columns)
	var quotients []Quotient
	for _, q := range t.Quotients {
		if slices.Contains(t.columns, q.Ours) && slices.Contains(t.columns, q.Theirs) {
			columns, quotients = append(columns, q.Column), append(quotients, q)
		}
	}
	fmt.Fprintln(w, "| "+cmp.Or(t.Rows, "figure (median)")+" | "+strings.Join(columns, " | ")+" |")
	fmt.Fprintln(w, "|"+strings.Repeat(" --- |", len(columns)+1))
	for _, row := range t.rows {
		fmt.Fprintf(w, "| %s |", row)
		for _, column := range t.columns {
			fmt.Fprintf(w, " %s |", formatMedian(t.Values(row, column)))
		}
		for _, q := range quotients {
			fmt.Fprintf(w, " %s |", formatQuotient(t.Values(row, q.Ours), t.Values(row, q.Theirs)))
		}
		fmt.Fprintln(w)
	}
}

// Ratios divides ours by theirs, round by round. It leaves out the rounds in which theirs is 0.
func Ratios(ours, theirs []float64) (all []float64) {
	for i := range min(len(ours), len(theirs)) {
		if theirs[i] != 0 {
			all = append(all, ours[i]/theirs[i])
		}
	}
	return all
}

// formatMedian returns "" if there are no values.
func formatMedian(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	return Format(Median(values))
}

// Median returns the middle value, or the greater of the two in the middle.
func Median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// Format leaves out the digits that no measurement here supports.
func Format(v float64) string {
	switch size := math.Abs(v); {
	case size >= 10:
		return fmt.Sprintf("%.0f", v)
	case size > 0 && size < 0.1:
		return fmt.Sprintf("%.3f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// Values returns the measurements of a figure.
func (t *Table) Values(row, column string) []float64 { return t.values[[2]string{row, column}] }

// formatQuotient returns the ratio of the medians, followed by the lowest and the highest ratio of several rounds.
func formatQuotient(ours, theirs []float64) string {
	rounds := Ratios(ours, theirs)
	if len(rounds) == 0 || Median(theirs) == 0 {
		return ""
	}
	quotient := Format(Median(ours) / Median(theirs))
	if len(rounds) == 1 {
		return quotient
	}
	return fmt.Sprintf("%s (%s–%s)", quotient, Format(slices.Min(rounds)), Format(slices.Max(rounds)))
}
