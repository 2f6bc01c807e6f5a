//go:build !linux

package pullcmd

import "github.com/holdmail/holdmail/appliance/internal/monitor/doctor"

// bootHints returns nil, because the service always starts at a login on these systems.
func bootHints() []doctor.Finding { return nil }
