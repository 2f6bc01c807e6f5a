//go:build long

package e2e

// sized chooses how much a test does: its full form with the build tag long, and else its short form.
func sized[T any](_, full T) T { return full }
