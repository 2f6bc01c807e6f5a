//go:build !race

package e2e

// raced reports that the tests run with the race detector.
const raced = false
