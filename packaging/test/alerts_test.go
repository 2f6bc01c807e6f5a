//go:build box && long

package test

import (
	"testing"
	"time"
)

// pushService appends the body of each request at port 8080 to /root/posts.
const pushService = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:8080", Listen => 5, ReuseAddr => 1) or die;
while (my $client = $server->accept) {
	my ($length, $body) = (0, "");
	while (<$client>) { $length = $1 if /^Content-Length: (\d+)/; last if /^\r$/ }
	read $client, $body, $length;
	open my $posts, ">>", "/root/posts"; print $posts "$body\n"; close $posts;
	print $client "HTTP/1.1 204 No Content\r\n\r\n";
}
`

func TestAServiceThatCannotStartPostsEachCauseOnce(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.write(t, "root/push.pl", pushService)
		b.run(t, "systemd-run perl /root/push.pl; mkdir /root/disk /mnt/usb; mount --bind /root/disk /mnt/usb; holdmail setup --data /mnt/usb/holdmail")
		b.run(t, "holdmail setup --alerts http://127.0.0.1:8080/topic")

		b.run(t, "systemctl stop holdmail; umount /mnt/usb")
		b.fails(t, "systemctl start holdmail", "exited with error code")
		b.await(t, recovery, "test $(systemctl show --value --property NRestarts holdmail) -ge 3")
		b.run(t, "test $(grep -c 'Problem: the relay cannot start: the disk with /mnt/usb/holdmail is not mounted' /root/posts) = 1; test -z \"$(ls /mnt/usb)\"")
		b.run(t, "mount --bind /root/disk /mnt/usb")
		b.await(t, 3*time.Minute, "grep 'Resolved: the relay cannot start' /root/posts")

		b.run(t, "echo ARCHON_DIDCOMM_PORT=none >>/etc/holdmail/holdmail.env")
		b.fails(t, "systemctl restart holdmail", "exited with error code")
		b.run(t, "cat /root/posts; grep 'Problem: the relay cannot start: its settings are wrong' /root/posts; test $(grep -c 'Problem: the relay cannot start' /root/posts) = 2")
	})
}

func TestAFailingDeployAlertsTheOwnerOfTheRelay(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	b.write(t, "root/push.pl", pushService)
	b.run(t, "systemd-run --quiet perl /root/push.pl")
	ann := pairAnn(t, b, unpackHere+"sh install.sh --pull")
	url := ann(`printf '#!/bin/sh\nexit 1\n' >deploy; chmod +x deploy; echo HOLDMAIL_PULL_TRY_FOR=0 >>.config/holdmail/pull.env; holdmail hook new site --to ./deploy 2>hints`)
	ann("holdmail setup --pull; holdmail doctor home | grep '^hint .*no URL for alerts'")
	ann("sudo holdmail setup --alerts http://127.0.0.1:8080/topic; stat -c %U.%a .config/holdmail/pull.env | grep -x ann.600")
	b.await(t, recovery, "/bin/busybox wget -qO- --post-data push "+url)
	b.await(t, 7*time.Minute, "grep -A 3 '^holdmail pull' /root/posts | grep site")
	ann("sudo holdmail config unset HOLDMAIL_ALERT_URL; ! grep ^HOLDMAIL_ALERT_URL .config/holdmail/pull.env")
}
