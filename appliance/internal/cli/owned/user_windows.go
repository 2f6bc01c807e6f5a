package owned

import (
	"errors"
	"io/fs"
	"os"
)

// No process on Windows is root, so nothing calls these functions.

func userOf(fs.FileInfo) uint32 { return 0 }

func groupOf(fs.FileInfo) uint32 { return 0 }

func giveAway(*os.File, fs.FileInfo) error { return errors.ErrUnsupported }
