package e2e

import (
	"os"
	"strconv"
)

// seed returns the number in RAPID_SEED, which seeds all random tests, or else 1.
func seed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64) // 0 if it is unset
	return max(n, 1)
}
