//go:build slow

package main

// scriptFiles also matches the scripts in testdata/script-slow, which need programs such as curl, git or Tor.
const scriptFiles = "testdata/script*/*.txtar"
