package command

import (
	"fmt"
	"runtime"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// version and commitTime are the arguments of Main. A tag has no date, so the time is separate.
var version, commitTime string

type showVersion struct{}

// Run prints the versions of holdmail and Go, and the platform, in one line.
func (showVersion) Run(version cli.Version) error {
	_, err := fmt.Printf("holdmail %s %s %s/%s\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}
