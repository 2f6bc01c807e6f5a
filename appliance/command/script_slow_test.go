//go:build slow && linux

package command

import "testing"

// These scripts take several seconds, or need programs such as curl, git or Tor.
func TestSlowScripts(t *testing.T) { runScripts(t, "testdata/script-slow") }
