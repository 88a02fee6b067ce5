package console

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/troupe/troupe/wal/record"
)

func TestExcelEvaluatesAndConvertsNoCell(t *testing.T) {
	long := strings.Repeat("x", maxExcelCell-1)
	for text, want := range map[string]string{
		"": "", "ø": "ø", "a;=1,=2\n=3": "a;=1,=2\n=3", `{"a":1}`: `{"a":1}`, "42": "42", "0": "0", "7 days": "7 days",
		"=1+1": "'=1+1", " \t@A1": "' \t@A1", "-5+1": "'-5+1", "＝1": "'＝1", "\xf8": "'+A==",
		"007": "'007", "12345678901234567890": "'12345678901234567890", "1.10": "'1.10", "3-4": "'3-4", "1e5": "'1e5",
		"-5": "-5", "-1.5": "-1.5", "-0": "'-0", "-05": "'-05", "-1.50": "'-1.50", "-5\n": "'-5\n", "-123456789012": "'-123456789012",
		long + "y": long + "y", long + "ø=1": long + "… [cut after 32000 bytes]",
	} {
		for _, separator := range []excel{",", ";"} {
			table := excelTable{separator: separator}
			file, marked := strings.CutPrefix(table.header()+saved(table.writeRow, record.Record{Value: []byte(text)}), "\ufeff")
			reader := csv.NewReader(strings.NewReader(file))
			reader.Comma = rune(separator[0])
			rows, err := reader.ReadAll()
			if err != nil || !marked || len(rows) != 2 || len(rows[1]) != 6 || rows[1][4] != want {
				t.Errorf("%.30q with %s: got %.40q, error %v and BOM %v, want the value %.30q", text, separator, rows, err, marked, want)
			}
		}
	}
}

func TestExcelWithDecimalCommasGetsAmbiguousPointsAsText(t *testing.T) {
	for _, text := range []string{"1.5", "-1.234"} {
		if commas, semicolons := excel(",").keepsNumber(text), excel(";").keepsNumber(text); !commas || semicolons {
			t.Errorf("%s: got a number with commas %v and with semicolons %v, want true and false", text, commas, semicolons)
		}
	}
}
