//go:build !linux

package installedtest

func setRoot(string) {}
