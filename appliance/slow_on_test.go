//go:build slow

package appliance

// testedEngines returns all storage engines.
func testedEngines() []string { return []string{"bolt", "memory", "redis"} }
