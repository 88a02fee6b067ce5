package input

// Nearest returns the name that is closest to a misspelt one, within most edits, or "" if there is none.
func Nearest(misspelt string, names []string, most int) (near string) {
	for _, name := range names {
		if n := edits(misspelt, name); n <= most {
			near, most = name, n-1
		}
	}
	return near
}

// edits returns the edit distance (Levenshtein) between a and b.
func edits(a, b string) int {
	row := make([]int, len(b)+1) // distances from the processed part of a to each prefix of b
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		before := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := before
			if a[i] != b[j] {
				change++
			}
			before, row[j+1] = row[j+1], min(change, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
