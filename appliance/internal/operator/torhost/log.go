package torhost

import "strings"

// ClockWrong reports whether, according to Tor's log, Tor cannot connect to its network
// because this machine's clock is wrong. The log lines are from Tor 0.4.9.
func ClockWrong(log string) (wrong bool) {
	connected := false
	for line := range strings.Lines(log) {
		switch {
		case strings.Contains(line, "Bootstrapped 0%"):
			connected = false
		case strings.Contains(line, "Bootstrapped 100%"):
			wrong, connected = false, true
		case strings.Contains(line, "an accurate clock to work"): // the end of each warning that compares clocks
			wrong = true
		case rejectsCertificate(line):
			wrong = wrong || !connected // once Tor is connected, the other machine's clock is wrong
		}
	}
	return wrong
}

// rejectsCertificate reports whether a log line is about a certificate that has expired
// or is not valid yet. If the clock is far off, Tor rejects all certificates.
func rejectsCertificate(line string) bool {
	return strings.Contains(line, "or your clock is wrong") || strings.Contains(line, "At least one certificate expired")
}
