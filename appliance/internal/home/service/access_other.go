//go:build !darwin

package service

// DoubtAccess returns "" twice, because only macOS gives a service other permissions than a terminal of the same user.
func DoubtAccess(string) (doubt, advice string) { return "", "" }
