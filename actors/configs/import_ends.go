package configs

import (
	"fmt"
	"strconv"
	"strings"
)

// UnknownEnd stands for a partition of which any part may have been copied.
const UnknownEnd = -1

// maxImportEnds keeps the value within a string of Kafka's protocol.
const maxImportEnds = 1500

// FormatImportEnds returns a value of msg.ImportEndsConfig. The ends of too many partitions become unknown.
func FormatImportEnds(ends []int64) string {
	if len(ends) > maxImportEnds {
		return strconv.Itoa(UnknownEnd)
	}
	texts := make([]string, len(ends))
	for p, end := range ends {
		texts[p] = strconv.FormatInt(end, 10)
	}
	return strings.Join(texts, ",")
}

// ParseImportEnds reverses FormatImportEnds.
func ParseImportEnds(text string) (ends []int64, _ error) {
	for element := range strings.SplitSeq(text, ",") {
		end, err := strconv.ParseInt(trim(element), 10, 64)
		if err != nil || end < UnknownEnd {
			return nil, fmt.Errorf("got %.40q, want an offset or -1 for each partition, separated by commas", element)
		}
		ends = append(ends, end)
	}
	return ends, nil
}

func explainImportEnds(p parsed) error {
	if p.text == "" {
		return nil
	}
	_, err := ParseImportEnds(p.text)
	return err
}
