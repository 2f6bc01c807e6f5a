//go:build !unix

package fetchcmd

// checkOwnerOfMail returns nil, because new files inherit the rights of their folder.
func checkOwnerOfMail(string) error { return nil }

func isOwnMail(string) bool { return true }
