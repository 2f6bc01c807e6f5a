//go:build !linux

package sent

import "os"

// writeOut does nothing, because these systems write the content of a file only with a sync.
func writeOut(*os.File) error { return nil }
