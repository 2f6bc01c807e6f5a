//go:build slow

package server

// testedEngines returns all storage engines.
func testedEngines() []string { return []string{"bolt", "memory", "redis"} }
