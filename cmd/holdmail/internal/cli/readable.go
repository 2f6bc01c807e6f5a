package cli

import "os"

// WarnIfReadable warns if other users can read a file that was created for its owner alone, and reports whether it has
// warned.
func WarnIfReadable(path string) bool {
	file, err := os.Stat(path)
	if err != nil || file.Mode()&0o044 == 0 {
		return false
	}
	Warn("%s is readable by other users (mode %04o): if its disk lacks file permissions, mount it with umask=077", path, file.Mode().Perm())
	return true
}
