package doctor

import (
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
)

// rewrite is a shell script that replaces the database $0 with a copy without copy-on-write. The relay removes a copy that
// is left under that name.
const rewrite = `n=$0.new-1; install -m 600 /dev/null "$n"; chattr +C "$n"; cp -p --reflink=never "$0" "$n"; sync "$n"; mv "$n" "$0"; sync -f "$0"`

func (f *findings) copyOnWrite(s status.Store) {
	if s.Disk == nil || !s.Disk.CopyOnWrite {
		return
	}
	file := terminal.ShellWord(s.File)
	// flock refuses while a relay has the file open.
	f.hint("stop the relay, run this, and start it again: sudo flock --verbose -n "+file+" sh -ec '"+rewrite+"' "+file,
		"%s is on btrfs with copy-on-write, so mail cannot be removed while that disk is full", s.File)
}
