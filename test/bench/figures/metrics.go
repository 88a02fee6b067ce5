package figures

import (
	"bufio"
	"net/http"
	"strconv"
	"strings"
)

// Scrape returns a node's metrics without labels.
func Scrape(address string) (map[string]float64, error) {
	all := map[string]float64{}
	answer, err := http.Get(address + "/metrics")
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		all[name], _ = strconv.ParseFloat(value, 64)
	}
	return all, lines.Err()
}
