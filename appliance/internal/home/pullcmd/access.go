package pullcmd

import (
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// accessHints names the files that the system may deny to the service, although this command can use them. usual is the
// target of hooks that name none.
func accessHints(computer home.Computer, usual string) (hints []doctor.Finding) {
	for _, path := range neededFiles(computer, usual) {
		if doubt, advice := service.DoubtAccess(path); doubt != "" {
			hints = append(hints, doctor.Finding{Text: doubt, Hint: advice})
		}
	}
	return hints
}

// neededFiles returns the paths that pull opens or runs, each once.
func neededFiles(computer home.Computer, usual string) []string {
	files := []string{computer.KeyFile, computer.Hooks, computer.State}
	if program, err := os.Executable(); err == nil {
		files = append(files, program)
	}
	targets := []string{usual}
	hooks, _ := hookfile.Read(computer.Hooks) // the caller reports an error
	for _, h := range hooks {
		targets = append(targets, h.To...)
		if h.Dir != "" {
			files = append(files, h.Dir)
		}
	}
	for _, to := range targets {
		if path, isCommand := target.Command(to); isCommand {
			files = append(files, path)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}
