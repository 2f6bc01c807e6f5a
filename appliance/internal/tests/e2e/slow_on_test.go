//go:build slow

package e2e

// testedEngines returns all storage engines.
func testedEngines() []string { return []string{"bolt", "memory", "redis"} }
