//go:build unix

package wallet

import (
	"errors"
	"fmt"
	"syscall"
)

// mailInUse says who shares the lock of a mail folder.
const mailInUse = "a read is still saving or printing mail"

func explainRename(path string, err error) error {
	if errors.Is(err, syscall.EBUSY) {
		return fmt.Errorf("%s is a mount, which cannot be set aside: mount its folder instead", path)
	}
	return err
}
