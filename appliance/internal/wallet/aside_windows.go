package wallet

import (
	"errors"
	"fmt"

	"golang.org/x/sys/windows"
)

const mailInUse = "a send or a read is still at work on the mail"

func explainRename(path string, err error) error {
	if errors.Is(err, windows.ERROR_ACCESS_DENIED) || errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return fmt.Errorf("%w\nclose the programs that use %s or a file in it, such as an attachment, and run this command again", err, path)
	}
	return err
}
