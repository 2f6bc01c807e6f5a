package settings

import (
	"fmt"
	"hash/crc32"
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

func TestOnlyAVersionThatNamesNoCommitGetsAChecksum(t *testing.T) {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	build := fmt.Sprintf(", build %08x", crc32.ChecksumIEEE(append(fmt.Append(nil, len(program)), program[:headBytes]...)))
	for version, suffix := range map[string]string{
		"v1.2.0": "", "v0.0.0-20270105024330-cfcf3a110000": "", "(devel)": build, "unknown": build, "v1.2.0+dirty": build,
	} {
		var s Settings
		s.SetVersion(cli.Version(version))
		if got := s.ExactVersion(); got != version+suffix {
			t.Errorf("got %q, want %q", got, version+suffix)
		}
	}
}
