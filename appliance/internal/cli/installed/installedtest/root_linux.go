package installedtest

import "github.com/holdmail/holdmail/appliance/internal/cli/installed"

func setRoot(root string) { installed.Root = root }
