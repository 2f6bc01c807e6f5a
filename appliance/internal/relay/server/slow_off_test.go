//go:build !slow

package server

// testedEngines returns the storage engines that need no server.
func testedEngines() []string { return []string{"bolt", "memory"} }
