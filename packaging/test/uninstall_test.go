//go:build box && long

package test

import (
	"strings"
	"testing"
)

func TestTheInstallerNamesWhatItKeepsAndDeletes(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	b.run(t, addAnn)
	b.runAs(t, "ann", unpackHere+"sh install.sh")
	startAnnsPull(t, b, "")
	const (
		own   = "/home/ann/.local/bin/holdmail"
		purge = "sh install.sh --uninstall --purge"
	)
	annSees(t, b, "sudo sh install.sh; sudo sh install.sh --uninstall; systemctl --user is-active holdmail-pull",
		"kept for ann: the program "+own+", and the service of holdmail pull")
	annSees(t, b, newer+`sudo sh install.sh | tee ~/said; test ! -L `+own+`; sed -n '/^not upgraded/,+1s/.*:  //p' ~/said | sh -e
`+hookWorks+"; cmp holdmail /proc/$(systemctl --user show --value -p MainPID holdmail-pull)/exe", "\nnot upgraded: "+own)

	// Root itself leaves no broken link either. A service that is set up after a takeover names the machine's program.
	annSees(t, b, "systemctl --user disable --now holdmail-pull; rm ~/.config/systemd/user/holdmail-pull.service; systemctl --user daemon-reload; holdmail setup --pull")
	b.says(t, unpack+"sh install.sh --uninstall; "+own+` version; sh install.sh; test -z "$(find /home/ann ! -user ann)"`, "not upgraded: "+own)
	annSees(t, b, "systemctl --user show -p ExecStart holdmail-pull; "+hookWorks, "path="+own)

	dry := annSees(t, b, "sudo "+purge+" --dry-run")
	annSees(t, b, "sudo "+purge+"; sudo test ! -e /var/lib/holdmail", "deleted: mail in /var/lib/holdmail\n", "deleted: settings in /etc/holdmail\n")
	if out := dry + annSees(t, b, "sudo "+purge); strings.Contains(out, "deleted:") {
		t.Errorf("a dry run or a second purge claims a deletion:\n%s", out)
	}
	annSees(t, b, "sudo dpkg -i $DIST/holdmail_amd64.deb; sudo dpkg --purge holdmail", "not upgraded: "+own)
	annSees(t, b, purge+"; test ! -e "+own+"; "+noPullRuns,
		"deleted: mail in /home/ann/.local/state/holdmail\n", "deleted: settings in /home/ann/.config/holdmail/pull.env\n")
}
