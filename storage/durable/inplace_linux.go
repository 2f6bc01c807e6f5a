package durable

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// CheckInPlace returns an error that says what the disk of a folder lacks, if a database cannot change its file there.
// It tries that with a temporary file, which it names as os.CreateTemp does. It returns nil if the trial fails for another
// cause, such as a full disk: the caller meets that error itself.
func CheckInPlace(folder, pattern string) error {
	f, err := os.CreateTemp(folder, pattern)
	if err != nil {
		return nil
	}
	defer os.Remove(f.Name())
	defer f.Close() // nothing in it is kept
	b := []byte{0}
	if _, err := f.Write(b); err != nil {
		return nil
	}
	if _, err := f.WriteAt(b, 0); refuses(err) {
		return fmt.Errorf("the disk of %s cannot change a file in place", folder)
	}
	_ = f.Sync() // the kernel forgets only pages that are written, and would answer from its cache
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	if _, err := f.ReadAt(b, 0); refuses(err) || refuses(openAgain(f.Name())) {
		return fmt.Errorf("the disk of %s cannot read a file that is open for writing", folder)
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, len(b), unix.PROT_READ, unix.MAP_SHARED)
	if refuses(err) {
		return fmt.Errorf("the disk of %s cannot map files into memory", folder)
	}
	_ = unix.Munmap(mapped) // this fails if nothing is mapped
	return nil
}

func openAgain(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return f.Close()
}
