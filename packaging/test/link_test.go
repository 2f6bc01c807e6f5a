//go:build box && long

package test

import (
	"strings"
	"testing"
	"time"
)

func TestTheGuideGoesFromALANToAShortLink(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "nginx-light")
	b.addInternet(t)
	b.run(t, `useradd --create-home --shell /bin/bash ann; echo ann ALL=NOPASSWD:ALL >/etc/sudoers.d/ann; echo "PS1='[\$?] ann$ '" >>/home/ann/.profile
dpkg -i $DIST/holdmail_amd64.deb; holdmail config set HOLDMAIL_PUBLIC_URL=http://192.168.1.5:4236; holdmail doctor --dismiss || true`)
	b.runAs(t, "ann", `holdmail identity new --relay http://192.168.1.5:4236; holdmail send "$(holdmail identity show)" "From the LAN"`)
	var screen strings.Builder
	defer func() { t.Log("the terminal has shown:\n" + screen.String()) }()
	order := func() session {
		s := b.login(t, &screen)
		s.press("sudo holdmail setup\n")
		for _, step := range [][2]string{{"Choose 1 to 4", "2"}, {"Domain", "mail.example.org"}, {"Give that address up?", "y"}, {"accept the terms", "y"}} {
			s.answer(step[0], step[1])
		}
		return s
	}

	// The order hangs. The owner presses Ctrl-C, and the next time loses the connection.
	// The set-up reloads systemd, which then garbles each semicolon in a script that is just starting.
	await := func(condition string) { b.await(t, 5*time.Minute, condition) }
	b.run(t, "pkill -STOP -x pebble")
	for _, leave := range []func(session){func(s session) { s.press("\x03") }, func(session) { b.run(t, "pkill -HUP -f '^[^ ]*holdmail setup'") }} {
		s := order()
		await("holdmail status | grep -q mail.example.org")
		leave(s)
		await(`! pgrep -f "^[^ ]*holdmail setup"`)
		b.run(t, "curl -fsS http://192.168.1.5:4236/api/v1/didcomm-endpoint | grep http://192.168.1.5:4236/didcomm")
	}
	b.run(t, "pkill -CONT -x pebble")

	s := order()
	for _, step := range [][2]string{
		{"Create a new identity?", ""}, {"Close the relay?", ""}, {"your own identity", ""}, {"for 90 days?", ""}, {"Use the offered limits? [y/N]", ""},
		{"Name for your link", "ann"}, {"Folder on another disk", ""}, {"Save the recovery phrase", ""}, {"URL of ntfy", "https://ntfy.sh/topic"}, {"Ring there", ""}, {"URL of a check", ""},
	} {
		s.answer(step[0], step[1])
	}
	s.ended("0", "    https://mail.example.org/to/ann\n\n█", "waits for 90 days", "holdmail inbox")
	_, advice, _ := strings.Cut(screen.String(), "if that was this relay, get its mail with: ")
	s.run(strings.Split(advice, "\n")[0], "| From the LAN")
	s.run("sudo holdmail mailbox list", "ann   https://mail.example.org/to/ann   nothing waits   notified\ndid:peer:", "The list has *")
	s.run(`curl -fsSL -H 'Accept: text/html' https://mail.example.org/to/ann | grep -c '<textarea'`)
}
