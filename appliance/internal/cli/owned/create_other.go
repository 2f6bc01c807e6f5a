//go:build !linux

package owned

import "io/fs"

// createAs only calls create, because these systems cannot change the user of one thread.
func createAs(_ fs.FileInfo, create func() error) error { return create() }
