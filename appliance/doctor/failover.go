package doctor

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

// failover reports what Redis promises, and the faults with which it still works.
func (f *findings) failover(s status.Store) {
	if s.Redis == nil {
		return
	}
	if s.Problem == "" {
		f.ok("durability: %s", s.Durability)
	}
	for _, warning := range s.Redis.Warnings {
		fault, remedy, _ := strings.Cut(warning, ": ")
		f.wrong(kinds.RedisWarning, remedy, "%s", fault).about(fault)
	}
}
