//go:build slow

package receiving

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/tests/disktest"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// onDisk puts the mail folder on a disk of a size, such as 4m. It returns a function that changes the size.
func (r *reader) onDisk(size string) (resize func(size string)) {
	must(r.t, os.Mkdir(r.mail(), 0o700))
	disktest.Run(r.t, "mount", "-t", "tmpfs", "-o", "size="+size, "none", r.mail())
	r.t.Cleanup(func() { disktest.Run(r.t, "umount", "--lazy", r.mail()) })
	return func(size string) { disktest.Run(r.t, "mount", "-o", "remount,size="+size, r.mail()) }
}

func TestTheStartOfAnUploadOutlastsOthersIfTheDiskHasRoom(t *testing.T) {
	for size, want := range map[string]string{"4g": scan, "512m": oneMissing} {
		r := newReader(t)
		r.onDisk(size)
		parts, file := r.upload()
		r.save(parts[0])
		r.age() // --relay removes no part for its age
		others := filepath.Join(r.mail(), "parts", uuid.NewString())
		must(t, os.WriteFile(others, nil, 0o600))
		must(t, os.Truncate(others, 1500<<20)) // a hole takes no room
		r.fetch(t, relayWith(t))
		r.save(parts[1], parts[2], r.letterWith(file))
		r.wantFiles(t, "", "#1 "+want)
	}
}

func TestAFullDiskSaysThatLoosePartsMayBeTheOnlyCopy(t *testing.T) {
	r := newReader(t)
	resize, content := r.onDisk("1m"), strings.Repeat("a", 1<<20)
	parts, file := wallettest.InParts(t, r.DID(), "video.mp4", []byte(content), 1<<18)
	relay := relayWith(t, append(parts, r.letterWith(file))...)
	junk := filepath.Join("parts", uuid.NewString())
	r.put(junk, nil)
	must(t, os.Truncate(filepath.Join(r.mail(), junk), 2<<30)) // the error counts only what stays
	r.age()
	var err error
	wallettest.Printed(t, func() error { err = r.command(t, relay).print(t.Context()); return nil })
	for _, want := range []string{"no space left", "; 1 MB", filepath.Join(r.mail(), "parts"), "may be at the relay", "may be the only copy"} {
		wallettest.WantError(t, err, want)
	}
	resize("8m")
	if stdout, _ := r.fetch(t, "--json"+relay); filesIn(t, stdout) != "#1 "+content {
		t.Errorf("with room, read prints %s, want the whole file", stdout)
	}
}
