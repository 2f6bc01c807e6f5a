//go:build unix

package sendcmd

// expandPatterns returns the values of --attach as they are, because the shell has expanded them.
func expandPatterns(typed []string) ([]string, error) { return typed, nil }
