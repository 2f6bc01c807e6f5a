package durable

import (
	"errors"
	"os"
)

const orMountPrivately = "" // macOS has no option umask

func renameNew(from, to string) error { return renameByLink(from, to) }

func syncFileSystem(*os.File) error { return errors.ErrUnsupported }
