//go:build unix

package durable_test

import (
	"io/fs"
	"os"
	"testing"
)

func checkMode(t testing.TB, path string, mode fs.FileMode) {
	t.Helper()
	if stat, err := os.Stat(path); err != nil || stat.Mode() != mode {
		t.Errorf("%s: %v, %v; want mode %v", path, stat, err, mode)
	}
}
