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
	// Ratio names two columns. The last column of the table is the first of them divided by the second, round by round.
	Ratio [2]string
	// Rows says what the rows are, if they are not figures.
	Rows string
	// WithRange names the columns that also show their lowest and highest value.
	WithRange []string

	columns, rows []string
	values        map[[2]string][]float64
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
	columns := t.columns
	if t.Ratio[0] != "" {
		columns = append(slices.Clone(columns), t.Ratio[0]+" ÷ "+t.Ratio[1])
	}
	fmt.Fprintln(w, "| "+cmp.Or(t.Rows, "figure (median)")+" | "+strings.Join(columns, " | ")+" |")
	fmt.Fprintln(w, "|"+strings.Repeat(" --- |", len(columns)+1))
	for _, row := range t.rows {
		fmt.Fprintf(w, "| %s |", row)
		for _, column := range t.columns {
			fmt.Fprintf(w, " %s |", t.cell(row, column))
		}
		if t.Ratio[0] != "" {
			fmt.Fprintf(w, " %s |", formatRange(Ratios(t.Values(row, t.Ratio[0]), t.Values(row, t.Ratio[1]))))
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

func (t *Table) cell(row, column string) string {
	if slices.Contains(t.WithRange, column) {
		return formatRange(t.Values(row, column))
	}
	return formatMedian(t.Values(row, column))
}

// formatRange returns the median, followed by the lowest and the highest of several values.
func formatRange(values []float64) string {
	if len(values) < 2 {
		return formatMedian(values)
	}
	return fmt.Sprintf("%s (%s–%s)", formatMedian(values), Format(slices.Min(values)), Format(slices.Max(values)))
}
