//go:build !slow

package main

// scriptFiles matches the scripts that need only Go and the base system.
const scriptFiles = "testdata/script/*.txtar"
