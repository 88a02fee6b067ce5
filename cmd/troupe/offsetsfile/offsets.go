package offsetsfile

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/input"
)

const offsetsFileWants = "want TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET"

// Offset is an offset in a partition.
type Offset struct {
	Topic     string
	Partition int32
	At        int64
}

// Read reads the offsets to which a group is to be reset. Lines have the form TOPIC,PARTITION,OFFSET, or
// GROUP,TOPIC,PARTITION,OFFSET, of which only those of the group count. `kafka-consumer-groups.sh --reset-offsets
// --export` writes the first form for a single group, and the second for several. Files that a spreadsheet has saved
// may have empty rows and columns, and semicolons or tabs instead of commas. With a heading they may also have a title, and
// further columns in any order. others counts the rows of each other group.
func Read(name, group string) (offsets []Offset, others map[string]int, _ error) {
	text, err := input.ReadAnyTextFile(name)
	if err != nil {
		return nil, nil, err
	}
	rows, err := offsetRows(text)
	if err != nil {
		return nil, nil, fmt.Errorf("%s, %w", name, err)
	}
	others = map[string]int{}
	named := map[string]bool{}
	for _, row := range rows {
		if !utf8.ValidString(strings.Join(row.fields, ",")) {
			return nil, nil, fmt.Errorf("%s, %w", name, input.CheckLines(text, row.line))
		}
		m, of, err := row.offset()
		if err != nil {
			return nil, nil, fmt.Errorf("%s, line %d: %w", name, row.line, err)
		}
		if of != "" && of != group {
			others[of]++
			continue
		}
		partition := fmt.Sprint(m.Topic, ":", m.Partition)
		if named[partition] {
			return nil, nil, fmt.Errorf("%s, line %d: %s occurs twice", name, row.line, partition)
		}
		named[partition] = true
		offsets = append(offsets, m)
	}
	if len(offsets) == 0 && len(others) > 0 {
		return nil, nil, fmt.Errorf("%s has no offsets of group %s, only of %s; remove the first column to use them for any group",
			name, group, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
	}
	if len(offsets) == 0 {
		return nil, nil, fmt.Errorf("%s has no offsets; %s", name, offsetsFileWants)
	}
	return offsets, others, nil
}

// Format returns lines that Read reads.
func Format(offsets []Offset) string {
	var text strings.Builder
	for _, o := range offsets {
		fmt.Fprintf(&text, "%s,%d,%d\n", o.Topic, o.Partition, o.At)
	}
	return text.String()
}

var (
	quotedField  = lazyregexp.New(`"[^"]*"`)
	anySeparator = lazyregexp.New(`[,;\t]`)
)

// tableRow is a non-empty row, without empty fields at its end.
type tableRow struct {
	line   int
	fields []string
}

// offsetRows returns the rows with offsets. If there is a heading, they have only the columns that are needed, in the usual order.
func offsetRows(text string) ([]tableRow, error) {
	if line, rest, _ := strings.Cut(text, "\n"); len(line) == len("sep=;") && strings.HasPrefix(line, "sep=") { // for Excel
		text = "\n" + rest
	}
	first := cmp.Or(anySeparator.FindString(quotedField.ReplaceAllString(text, "")), ",")
	for _, separator := range first + ",;\t" { // a title may have another one
		rows, _ := parseTable(text, separator) // the error is that of another separator, or is returned below
		if i := slices.IndexFunc(rows, tableRow.isHeading); i >= 0 {
			return selectColumns(rows[:i], rows[i], rows[i+1:])
		}
	}
	return parseTable(text, rune(first[0]))
}

// columns returns the numbers of the fields that have one of these names, in any case and with any signs between words.
func (r tableRow) columns(names ...string) (found []int) {
	for i, field := range r.fields {
		if slices.Contains(names, strings.NewReplacer(" ", "", "-", "", "_", "").Replace(strings.ToLower(field))) {
			found = append(found, i)
		}
	}
	return found
}

func (r tableRow) isHeading() bool { return r.columns("topic") != nil && r.columns("partition") != nil }

// selectColumns reduces rows to the group, if there is one, the topic, the partition and the offset.
func selectColumns(title []tableRow, heading tableRow, rows []tableRow) ([]tableRow, error) {
	for _, row := range title {
		if _, _, err := row.offset(); err == nil {
			return nil, fmt.Errorf("line %d has an offset before the heading in line %d; move the heading up", row.line, heading.line)
		}
	}
	offset := heading.columns("offset")
	if offset == nil {
		offset = heading.columns("newoffset", "currentoffset")
	}
	group := heading.columns("group", "groupid", "groupname", "consumergroup", "consumergroupid")
	wanted := slices.Concat(group, heading.columns("topic"), heading.columns("partition"), offset)
	if len(offset) != 1 || len(wanted) != 3+min(len(group), 1) {
		return nil, fmt.Errorf("line %d: invalid heading %q: want topic, partition and offset once each, and group at most once",
			heading.line, strings.Join(heading.fields, ","))
	}
	for i, row := range rows {
		if len(row.fields) > len(heading.fields) { // such as 1,234 without quotes
			return nil, fmt.Errorf("line %d has %d fields, and the heading %d; name each column, and quote values with separators",
				row.line, len(row.fields), len(heading.fields))
		}
		rows[i].fields = make([]string, len(wanted))
		for j, column := range wanted {
			if column < len(row.fields) {
				rows[i].fields[j] = row.fields[column]
			}
		}
	}
	return rows, nil
}

// parseTable parses rows whose fields are separated by commas, semicolons or tabs.
func parseTable(text string, separator rune) ([]tableRow, error) {
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord, r.Comma = -1, separator
	r.TrimLeadingSpace = r.Comma != '\t' // with tabs it would remove empty fields
	var rows []tableRow
	for {
		fields, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		line, _ := r.FieldPos(0)
		for i := range fields {
			fields[i] = strings.TrimSpace(fields[i])
		}
		for len(fields) > 0 && fields[len(fields)-1] == "" {
			fields = fields[:len(fields)-1]
		}
		if len(fields) > 0 {
			rows = append(rows, tableRow{line, fields})
		}
	}
}

// offset parses a row. group is "" if the row names none.
func (r tableRow) offset() (m Offset, group string, err error) {
	if len(r.fields) == 4 {
		if group, r.fields = r.fields[0], r.fields[1:]; group == "" {
			return m, "", fmt.Errorf("the group is missing; %s", offsetsFileWants)
		}
	}
	if m, err = r.offsetWithoutGroup(); err != nil && group != "" {
		err = fmt.Errorf("%w (of four columns the first is the group, unless a heading says otherwise)", err)
	}
	return m, group, err
}

// offsetWithoutGroup parses TOPIC,PARTITION,OFFSET.
func (r tableRow) offsetWithoutGroup() (Offset, error) {
	if len(r.fields) != 3 {
		return Offset{}, fmt.Errorf("%q has %s; %s", strings.Join(r.fields, ","), wording.Counted(len(r.fields), "field"), offsetsFileWants)
	}
	if r.fields[0] == "" {
		return Offset{}, fmt.Errorf("the topic is missing; %s", offsetsFileWants)
	}
	partition, err := strconv.ParseInt(withoutZeroFraction(r.fields[1]), 10, 32)
	if err != nil || partition < 0 {
		return Offset{}, fmt.Errorf("%q is not a partition of topic %s: want a whole number from 0", r.fields[1], r.fields[0])
	}
	offset, err := strconv.ParseInt(withoutZeroFraction(r.fields[2]), 10, 64)
	if err != nil || offset < 0 {
		return Offset{}, fmt.Errorf("%q is not an offset in partition %d of topic %s: want a whole number from 0", r.fields[2],
			partition, r.fields[0])
	}
	return Offset{Topic: r.fields[0], Partition: int32(partition), At: offset}, nil
}

// withoutZeroFraction turns 12.0 and 12.00 into 12. It leaves 12.000, which may be twelve thousand.
func withoutZeroFraction(number string) string {
	if whole, fraction, _ := strings.Cut(number, "."); fraction == "0" || fraction == "00" {
		return whole
	}
	return number
}
