//go:build !linux

package durable

import "io/fs"

// Only Linux has files that are mounted by themselves, and overlays.

func replaceFile(path string, data []byte, mode fs.FileMode, chmod modeSetter, check func(string) error) error {
	return putFile(path, data, mode, chmod, check, rename)
}

func riskAt(path, what, move string) (Risk, bool) { return Risk{}, false }
