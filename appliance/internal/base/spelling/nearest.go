package spelling

import "slices"

// Nearest returns the known name that is most like a misspelt one, or "" if all differ in more than a fifth of their
// letters, and in more than one. Case does not count.
func Nearest(name string, known []string) (nearest string) {
	if len(name) > maxNameBytes {
		return ""
	}
	least := max(len(name)/5, 1) + 1
	for _, k := range known {
		if d := Distance(name, k, least); d < least {
			nearest, least = k, d
		}
	}
	return nearest
}

// maxNameBytes is the length of the longest name that is compared with others.
const maxNameBytes = 200

// Distance returns how many bytes must be added, removed, replaced or exchanged with the next to make b of a, or limit if
// that is less. Case does not count.
func Distance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit || len(a) > maxNameBytes {
		return limit
	}
	// Row j has the distances between b[:j] and each start of a. It depends on the two rows before it.
	var rows [3][maxNameBytes + 1]int16
	for j := 0; j <= len(b); j++ {
		row, last, earlier := &rows[j%3], &rows[(j+2)%3], &rows[(j+1)%3]
		for i := 0; i <= len(a); i++ {
			switch {
			case i == 0 || j == 0:
				row[i] = int16(i + j)
			case sameLetter(a[i-1], b[j-1]):
				row[i] = last[i-1]
			case i > 1 && j > 1 && sameLetter(a[i-1], b[j-2]) && sameLetter(a[i-2], b[j-1]):
				row[i] = 1 + min(earlier[i-2], row[i-1], last[i])
			default:
				row[i] = 1 + min(last[i-1], row[i-1], last[i])
			}
		}
		if int(slices.Min(row[:len(a)+1])) >= limit { // no later row has a lower minimum
			return limit
		}
	}
	return min(int(rows[len(b)%3][len(a)]), limit)
}

func sameLetter(a, b byte) bool { return a == b || a^b == 0x20 && 'a' <= a|0x20 && a|0x20 <= 'z' }
