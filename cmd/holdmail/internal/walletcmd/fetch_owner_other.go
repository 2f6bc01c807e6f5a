//go:build !unix

package walletcmd

// asOwnerOfMail returns a function that only runs the write, because new files inherit the rights of their folder.
func asOwnerOfMail(string) func(write func() error) error {
	return func(write func() error) error { return write() }
}

func isOwnMail(string) bool { return true }
