//go:build slow

package faultdisk

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

// Content is what a disk has, in blocks. A block that is nil has only zeros. Blocks never change, so
// copies of a disk share them.
type Content []*diskBlock

const blockBytes = 4096

type diskBlock [blockBytes]byte

// readImage returns the content of a file, whose size must be a multiple of blockBytes.
func readImage(t testing.TB, path string) (c Content) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for {
		b := new(diskBlock)
		if _, err := io.ReadFull(f, b[:]); err == io.EOF {
			return c
		} else if err != nil {
			t.Fatal(err)
		}
		if *b == (diskBlock{}) {
			b = nil
		}
		c = append(c, b)
	}
}

func (c Content) size() int64 { return int64(len(c)) * blockBytes }

func (c Content) write(data []byte, at int64) {
	for len(data) > 0 {
		changed := new(diskBlock)
		if old := c[at/blockBytes]; old != nil {
			*changed = *old
		}
		n := copy(changed[at%blockBytes:], data)
		c[at/blockBytes] = changed
		data, at = data[n:], at+int64(n)
	}
}

func (c Content) read(to []byte, at int64) int {
	to = to[:min(int64(len(to)), c.size()-at)]
	for done := 0; done < len(to); {
		b := c[(at+int64(done))/blockBytes]
		if b == nil {
			b = new(diskBlock)
		}
		done += copy(to[done:], b[(at+int64(done))%blockBytes:])
	}
	return len(to)
}

// Mount mounts a copy of the disk until the test ends, and returns the folder. The copy is in memory, where a
// flush takes no time.
func (c Content) Mount(t testing.TB) string {
	t.Helper()
	image := filepath.Join(Mount(t, "-t", "tmpfs", "-o", "size=1g", "tmpfs"), "disk")
	f, err := os.Create(image)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(c.size()); err != nil {
		t.Fatal(err)
	}
	for i, b := range c {
		if b == nil {
			continue
		}
		if _, err := f.WriteAt(b[:], int64(i)*blockBytes); err != nil {
			t.Fatal(err)
		}
	}
	return Mount(t, "-o", "loop", image)
}
