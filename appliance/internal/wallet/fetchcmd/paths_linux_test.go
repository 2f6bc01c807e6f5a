package fetchcmd

import (
	"fmt"
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestFetchWarnsOnceOfSavedMailThatOthersCanRead(t *testing.T) {
	file := wallettest.WriteFile(t, "message", "")
	wallettest.WantError(t, os.Chmod(file, 0o644), "") // A disk without permissions gives each file such a mode.
	stdout, said := wallettest.Printed(t, func() error {
		var paths savedPaths
		fmt.Fprintln(&paths, file)
		fmt.Fprintln(&paths, file)
		return nil
	})
	wallettest.WantSaid(t, stdout, file+"\n"+file+"\n")
	wallettest.WantSaid(t, said, file+" is readable by other users")
}
