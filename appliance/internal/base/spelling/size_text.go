package spelling

import "fmt"

// SizeText returns a number of bytes in the largest unit that fits, rounded down.
func SizeText(bytes int64) string {
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	if bytes < 1<<10 {
		return fmt.Sprintf("%d bytes", bytes)
	}
	for bytes >= 1<<20 && len(units) > 1 {
		bytes >>= 10
		units = units[1:]
	}
	if bytes < 10<<10 {
		return fmt.Sprintf("%d.%d %s", bytes>>10, bytes%(1<<10)*10>>10, units[0])
	}
	return fmt.Sprintf("%d %s", bytes>>10, units[0])
}
