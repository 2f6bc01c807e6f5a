//go:build box && long

package test

import (
	"os/exec"
	"strings"
	"testing"
)

const (
	dataDropIn = "/etc/systemd/system/holdmail.service.d/data.conf"
	// hasMail succeeds if the relay lists a message for the key of root.
	hasMail = "HOME=/root holdmail mailbox show | grep '#z'"
)

// followsAdvice makes a fault with which the relay does not start, and runs the command that its error gives.
func (b box) followsAdvice(t *testing.T, fault, want string) {
	t.Helper()
	b.run(t, fault+"; systemctl daemon-reload; ! systemctl restart holdmail")
	why := b.run(t, "journalctl --sync; journalctl --output cat --unit holdmail | grep '^holdmail: ' | tail -n 1")
	_, command, _ := strings.Cut(why, "run: ")
	if !strings.Contains(why, want) || command == "" {
		t.Fatalf("%s: after %s the error is %q, want %q and a command\n%s", b.release, fault, why, want, b.log(t))
	}
	b.write(t, "root/advice", command)
	b.run(t, "sh -e /root/advice; systemctl is-active holdmail")
}

// checkMoves begins with no installation, and with the mail of an earlier one in /mnt/usb/holdmail.
func checkMoves(t *testing.T, b box) {
	// A new relay takes over a disk with its list of owners, unless it cannot start there.
	b.run(t, "cd /root/holdmail; sh install.sh; HOME=/root holdmail identity show >/mnt/usb/holdmail/owners")
	b.fails(t, "mkdir /srv/bad; echo damaged >/srv/bad/holdmail.db; holdmail setup --data /srv/bad", "belongs to another program")
	b.fails(t, "mkdir -p /srv/odd/holdmail.db; holdmail setup --data /srv/odd", "the old settings are back")
	b.run(t, selftest+"; grep damaged /srv/bad/holdmail.db; test -d /srv/odd/holdmail.db; test ! -e "+dataDropIn)
	b.says(t, "holdmail setup --data /mnt/usb/holdmail; "+isClosed, "has taken over", "the relay is closed", "/etc/fstab has no line for /mnt/usb")
	b.run(t, `export HOME=/root; kid=$(holdmail identity show --kid)
echo '{"protected":"e30","ciphertext":"bW92ZWQ","recipients":[{"header":{"kid":"'$kid'"}}]}' | holdmail deposit`)

	b.run(t, "mkdir /srv/photos /mnt/absent; touch /srv/photos/cat; echo '/dev/absent /mnt/absent ext4 noauto' >>/etc/fstab; cp -a /mnt/usb/holdmail /srv/twin")
	for folder, want := range map[string]string{
		"/srv": "a folder of its own", "/srv/photos": "is not empty", "/mnt/usb/holdmail/inner": "name a folder outside",
		"/mnt/absent/holdmail": "mount the disk first", "/srv/twin": "cannot be merged",
	} {
		b.fails(t, "holdmail setup --data "+folder, want)
	}

	// It returns to the folder of systemd. Settings also name that through links.
	b.says(t, "holdmail setup --data /var/lib/holdmail; test ! -e "+dataDropIn+"; "+isClosed, "HOLDMAIL_MAILBOXES is now /var/lib/holdmail/owners")
	b.run(t, `cd /var/lib/holdmail; mv owners list; ln -s /var/lib/holdmail/list owners
holdmail config set HOLDMAIL_LISTEN_UNIX=/var/lib/holdmail/http.sock`)
	b.fails(t, "holdmail setup --data /srv/"+strings.Repeat("long", 30), "HOLDMAIL_LISTEN_UNIX")
	const odd = `'/home/post $HOME 100% #ä:'`
	b.says(t, "test ! -e /srv/long*; mkdir "+odd+"; holdmail setup --data "+odd+"/mail", "You can remove it", "HOLDMAIL_LISTEN_UNIX is now")
	b.run(t, "rm -r /var/lib/holdmail")
	if out, err := exec.CommandContext(t.Context(), "./debian-box", "reboot", b.folder).CombinedOutput(); err != nil {
		t.Fatalf("rebooting: %v\n%s", err, out)
	}
	b.await(t, recovery, isClosed+"; "+hasMail+"; test -S "+odd+"/mail/http.sock")

	// The drop-in is missing, for a hidden folder and for a visible one.
	b.followsAdvice(t, "rm "+dataDropIn, "the sandbox of the service hides")
	b.run(t, "mkdir '/mnt/my disk' /root/second; mount --bind /root/second '/mnt/my disk'; holdmail setup --data '/mnt/my disk'")
	b.followsAdvice(t, "rm "+dataDropIn, "the sandbox of the service hides")
	b.run(t, isClosed+"; "+hasMail)

	// An earlier release has left the list in force in the folder of systemd, and an outdated copy in the new one.
	b.run(t, `install -m 0644 '/mnt/my disk/list' /var/lib/holdmail/live; echo did:web:stale.example >'/mnt/my disk/live'
holdmail config set HOLDMAIL_MAILBOXES=/var/lib/holdmail/live`)
	b.says(t, "holdmail setup --data '/mnt/my disk'; rm /var/lib/holdmail/live; systemctl restart holdmail; holdmail mailbox list", "live.replaced-1", "did:key:")
	b.run(t, "holdmail config set 'HOLDMAIL_MAILBOXES=/mnt/my disk/owners'")

	// The mail is where systemd's reading of a line with a comment has put it.
	b.run(t, `holdmail setup --data '/srv/mail # my disk'
sed -i 's,^HOLDMAIL_DATA=.*,HOLDMAIL_DATA=/srv/mail # my disk,' `+settingsFile+"; systemctl restart holdmail; "+hasMail)
	b.says(t, "holdmail setup --data /srv/mail; rm -r '/srv/mail # my disk'; systemctl restart holdmail; "+isClosed+"; "+hasMail, "You can remove it")
	b.run(t, "holdmail setup --data /var/lib/holdmail")
}

// checkRemedies needs a closed relay with the folder of systemd.
func checkRemedies(t *testing.T, b box) {
	b.run(t, "cd /var/lib/holdmail; test -e notify.json || echo '{}' >notify.json; chmod 600 notify.json; chown --reference=. notify.json")
	for _, file := range []string{"holdmail.db", "list", "notify.json"} {
		b.followsAdvice(t, "chown 4242 /var/lib/holdmail/"+file+"; chmod 600 /var/lib/holdmail/"+file, "must own this file")
	}
	b.run(t, `umask 077; cd /root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=box -keyout key.pem -out cert.pem; cp key.pem cert.pem /etc/holdmail/`)
	for folder, want := range map[string]string{"/etc/holdmail": "it needs a group", "/root": "it needs a copy"} {
		b.followsAdvice(t, "sed -i /^HOLDMAIL_TLS/d "+settingsFile+`
printf 'HOLDMAIL_TLS_CERT=%s/cert.pem\nHOLDMAIL_TLS_KEY=%s/key.pem\n' `+folder+" "+folder+" >>"+settingsFile, want)
	}
}
