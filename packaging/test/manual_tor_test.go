//go:build box && long

package test

import (
	"strings"
	"testing"
	"time"
)

// torSection is the section of the manual that offers another way than the one that the later chapters take.
const torSection = "If you take Tor instead"

func (e *example) isForTor() bool { return e.section == torSection }

// torWorld gives a box a home network, the users of the manual, and a Tor network on its loopback interface.
const torWorld = `ip link add eth0 type veth peer name cable; ip address add 192.168.1.5/24 dev eth0; ip link set eth0 up; ip link set cable up
ip route add default via 192.168.1.1
echo 'ann ALL=NOPASSWD:ALL' >/etc/sudoers.d/ann
for user in ann ben; do
	useradd --create-home --shell /bin/bash $user
	echo "PS1='[\$?] ann$ '; export PAGER=cat SYSTEMD_PAGER=" >>/home/$user/.profile
done
systemctl stop tor@default
systemd-run --quiet /root/runtornet /root/tornet`

// Ben's computer is another user of the box, who shares its Tor.
func TestTheManualWithTor(t *testing.T) {
	t.Parallel()
	pi := boot(t, "bookworm", "tor")
	outside(t, `go build -tags slow -o "$1" ./appliance/internal/tests/e2e/internal/runtornet`, pi.path("root/runtornet"))
	pi.run(t, torWorld)
	install(t, pi)
	pi.await(t, 3*time.Minute, "test -s /root/tornet/torrc")
	pi.run(t, "cat /root/tornet/torrc >>/etc/tor/torrc; systemctl start tor@default")

	var screen strings.Builder
	defer func() { t.Log("the terminals have shown:\n" + screen.String()) }()
	terminals := map[string]session{"pi": pi.login(t, &screen), "ben": pi.loginAs(t, "ben", &screen)}
	r := reader{words: map[string]string{}}
	for _, e := range manualExamples(t) {
		if !e.isForTor() {
			continue
		}
		if err := r.try(terminals[e.machine], e); err != nil {
			t.Error(err)
		}
	}
	if len(r.words) == 0 {
		t.Errorf("the section %q has no example that prints the onion address", torSection)
	}
}
