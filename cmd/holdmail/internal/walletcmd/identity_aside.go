package walletcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// setAside gives an identity file and the folder with its mail names that are not in use.
func setAside(file string) error {
	if _, err := identity.Open(file); err != nil {
		return fmt.Errorf("--replace sets aside only an identity: %w", err)
	}
	aside := file
	for n := 1; paths.IsTaken(aside) || paths.IsTaken(mailOf(aside)); n++ {
		aside = fmt.Sprintf("%s-old-%d.json", strings.TrimSuffix(file, ".json"), n)
	}
	if err := os.Rename(file, aside); errors.Is(err, syscall.EBUSY) {
		return fmt.Errorf("%s is a mount, which cannot be set aside: mount its folder instead", file)
	} else if err != nil {
		return err
	}
	cli.Warn("the previous identity is now %s: pass that file to --identity to get its mail", aside)
	if paths.IsTaken(mailOf(file)) {
		if err := os.Rename(mailOf(file), mailOf(aside)); err != nil {
			return err
		}
	}
	return durable.SyncNames(filepath.Dir(file))
}
