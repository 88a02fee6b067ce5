package figures

import (
	"strings"
	"testing"
)

func TestQuotientIsThatOfTheMediansBesideIt(t *testing.T) {
	table := Table{Quotients: append(Dividing("a", "b"), Dividing("a", "unmeasured")...)}
	for _, round := range [][2]float64{{90, 20}, {440, 22}, {500, 100}} {
		table.Add("ms", "a", round[0])
		table.Add("ms", "b", round[1])
	}
	var got strings.Builder
	table.Print(&got)
	want := "| figure (median) | a | b | a ÷ b |\n| --- | --- | --- | --- |\n| ms | 440 | 22 | 20 (4.50–20) |\n"
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
