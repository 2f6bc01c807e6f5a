package settings

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// SetVersion tells the command the version of this program. A command that starts another one passes it on with its Settings.
func (s *Settings) SetVersion(v cli.Version) { s.version = v }

// ExactVersion returns the version that pull and the other commands compare. Builds from different code can share
// a version such as "(devel)", so that one gets a checksum of the program's file, if the file can be read.
func (s Settings) ExactVersion() string {
	v := string(s.version)
	if v != "(devel)" && v != "unknown" && !strings.HasSuffix(v, "+dirty") {
		return v
	}
	sum, err := programChecksum()
	if err != nil {
		return v
	}
	return fmt.Sprintf("%s, build %08x", v, sum)
}

// headBytes is the start of a program that, with its size, tells it from others: it has the build ID, which the linker derives from all the rest.
const headBytes = 64 << 10

var programChecksum = sync.OnceValues(func() (uint32, error) {
	path, err := os.Executable()
	if err != nil {
		return 0, err
	}
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return 0, err
	}
	sum := crc32.NewIEEE()
	fmt.Fprint(sum, stat.Size())
	_, err = io.Copy(sum, io.LimitReader(f, headBytes))
	return sum.Sum32(), err
})
