//go:build !slow

package e2e

// testedEngines returns the storage engines that need no server.
func testedEngines() []string { return []string{"bolt", "memory"} }

// hideMounts does nothing, because only the slow tests mount disks.
func hideMounts() error { return nil }

// receiver is a program for Node, which only the slow tests start.
type receiver struct{ URL string }
