//go:build !windows

package wallet

import "os"

// pipeName returns "", because only Windows has terminals that are pipes.
func pipeName(*os.File) string { return "" }
