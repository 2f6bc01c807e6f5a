//go:build !windows

package walletcmd

import "os"

// pipeName returns "", because only Windows has terminals that are pipes.
func pipeName(*os.File) string { return "" }
