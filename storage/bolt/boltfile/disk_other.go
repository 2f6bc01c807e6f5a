//go:build !linux

package boltfile

// systemLog is where the system reports the errors of a disk.
const systemLog = "the system's log"

// checkInPlace returns nil: only Linux has the trial.
func checkInPlace(string) error { return nil }
