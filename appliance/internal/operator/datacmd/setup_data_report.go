package datacmd

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// report says what a move has done. It suggests removing the old folder only if nothing needs it, even after a reboot.
func (m move) report(ctx context.Context, c dataCopy, notes []string) {
	fmt.Println("the relay keeps its mail in", m.to)
	if c.adopted {
		fmt.Println("It had no mail of its own, and has taken over what is there. It still uses this machine's settings.")
	} else if m.from != m.to && !c.whole {
		fmt.Printf("It starts without mail, because there is nothing in %s. If that disk is just not mounted, mount it and switch back to it.\n", m.from)
	}
	for _, note := range notes {
		fmt.Println(terminal.Line(note))
	}
	doubt := m.doubtAboutDisk(ctx)
	if doubt != "" {
		fmt.Println(doubt)
	}
	if !c.whole {
		return
	}
	fmt.Printf("The old copy is still in %s. It gets no new mail. ", m.from)
	unit := m.unitThatNeedsOld(ctx)
	switch {
	case unit != "":
		fmt.Printf("Keep it until no unit names it: see systemctl cat %s\n", unit)
	case doubt != "":
		fmt.Println("Keep it until that is corrected.")
	default:
		fmt.Println("You can remove it.")
	}
}

// doubtAboutDisk returns why the new folder may not be there after a reboot, or "".
func (m move) doubtAboutDisk(ctx context.Context) string {
	if r, _ := durable.RiskAt(m.to, "the mail", "move the mail to a permanent folder"); r.Memory {
		return fmt.Sprintf("But %s: %s.", r.Text, r.Remedy)
	}
	if _, inTemp := paths.Below("/tmp", m.to); inTemp {
		return "That folder is emptied at each reboot: move the mail to a permanent folder."
	}
	disk, err := mountPoint(ctx, m.to)
	if err != nil || disk == "/" {
		return ""
	}
	// systemd generates a unit file for each line of /etc/fstab, so a disk without one was mounted by hand.
	mount, err := installed.SystemUnit(disk).Properties(ctx, "FragmentPath")
	if err != nil || mount.Value("FragmentPath") != "" {
		return ""
	}
	return fmt.Sprintf("/etc/fstab has no line for %s. Add one with the option nofail, or the relay will wait for its disk after a reboot.", disk)
}

// unitThatNeedsOld returns a unit in which the administrator has named the old folder, or "".
func (m move) unitThatNeedsOld(ctx context.Context) string {
	for _, unit := range []string{"holdmail", "holdmail-backup"} {
		text := installed.SystemUnit(unit).Text(ctx)
		if namesFolder(strings.Replace(text, m.dropIn, "", 1), m.from) {
			return unit
		}
	}
	return ""
}

// namesFolder reports whether a file names a folder or a path inside it, outside its comments.
func namesFolder(text, folder string) bool {
	return regexp.MustCompile(`(?m)^[^#\n]*` + regexp.QuoteMeta(folder) + `([/:"'\s]|$)`).MatchString(text)
}
