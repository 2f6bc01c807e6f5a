//go:build !slow

package appliance

// testedEngines returns the storage engines that need no server.
func testedEngines() []string { return []string{"bolt", "memory"} }
