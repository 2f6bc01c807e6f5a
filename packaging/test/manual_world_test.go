//go:build box && long

package test

import "testing"

// internet gives a box what the manual has around its Raspberry Pi: a home network, a router that forwards port 443 of a
// public address, two disks, and stand-ins for Let's Encrypt, ntfy and Healthchecks. All of it is on the box's own interfaces.
const internet = `ip link add eth0 type veth peer name cable; ip address add 192.168.1.5/24 dev eth0; ip link set eth0 up
ip route add local 11.22.33.0/24 dev lo
hostname raspberrypi
printf '127.0.1.1 raspberrypi\n11.22.33.44 mail.example.org\n11.22.33.2 acme-v02.api.letsencrypt.org ntfy.sh hc-ping.com\n' >>/etc/hosts
systemd-run --quiet systemd-socket-activate -l 11.22.33.44:443 /lib/systemd/systemd-socket-proxyd 127.0.0.1:4236
for disk in usb ssd; do mkdir /srv/$disk /mnt/$disk; mount --bind /srv/$disk /mnt/$disk; done

mkdir /etc/pebble; cd /etc/pebble
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=services -keyout key -out cert \
	-addext subjectAltName=DNS:acme-v02.api.letsencrypt.org,DNS:ntfy.sh,DNS:hc-ping.com,IP:127.0.0.1
echo '{"pebble":{"listenAddress":"127.0.0.1:14000","managementListenAddress":"127.0.0.1:15000","certificate":"cert","privateKey":"key",
	"tlsPort":443,"httpPort":80,"profiles":{"default":{"description":"","validityPeriod":7776000}}}}' >config
systemd-run --quiet --same-dir -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 /root/pebble -config config
echo 'server {
	listen 11.22.33.2:443 ssl; ssl_certificate /etc/pebble/cert; ssl_certificate_key /etc/pebble/key;
	proxy_set_header Host $host;
	if ($host !~ letsencrypt) { return 200 OK; }
	location = /directory { proxy_pass https://127.0.0.1:14000/dir; }
	location / { proxy_pass https://127.0.0.1:14000; }
}' >/etc/nginx/conf.d/services.conf
systemctl restart nginx
cp cert /usr/local/share/ca-certificates/services.crt
curl -fsS --retry 30 --retry-connrefused --retry-delay 1 --cacert cert -o /usr/local/share/ca-certificates/acme.crt https://127.0.0.1:15000/roots/0
update-ca-certificates`

// addInternet needs a box with nginx.
func (b box) addInternet(t *testing.T) {
	t.Helper()
	outside(t, `go build -C appliance/internal/tests/e2e/acme -o "$1" github.com/letsencrypt/pebble/v2/cmd/pebble`, b.path("root/pebble"))
	b.run(t, internet)
}

// checkouts makes ann's folder a clone, and gives one each to the users who stand for the other computers of the manual.
const checkouts = `git config --system safe.directory '*'; git config --system user.name holdmail; git config --system user.email holdmail@example.org
mv /home/ann/holdmail /srv/origin; cd /srv/origin; git init -q; git add .; git commit -qm first
useradd --create-home --shell /bin/bash ben; useradd --create-home --shell /bin/bash desk; loginctl enable-linger desk
for user in ann ben desk; do
	git clone -q /srv/origin /home/$user/holdmail
	echo "PS1='[\$?] ann$ '; export PAGER=cat SYSTEMD_PAGER=" >>/home/$user/.profile
	head -c 48213 /dev/urandom >/home/$user/menu.pdf
	chown -R $user: /home/$user
done
ln -s /srv/go /usr/local/go; sed -i /HOLDMAIL_GO_DOWNLOADS/d /etc/environment`

// nightOfPushes posts four events as GitHub does while the desktop is off, and waits until the desktop has dealt with them.
const nightOfPushes = `desk() { setpriv --reuid desk --regid desk --clear-groups env HOME=/home/desk XDG_RUNTIME_DIR=/run/user/$(id -u desk) "$@"; }
url=$(desk holdmail hook list | grep '^site' | grep -o 'https://[^ ]*')
for _ in $(seq 120); do desk holdmail hook log site | grep -q ' 200 ' && break; sleep 1; done
desk systemctl --user stop holdmail-pull
n=0
for branch in main main main draft; do
	n=$((n + 1)) body="{\"ref\":\"refs/heads/$branch\",\"after\":\"$n\"}"
	signature=$(printf %s "$body" | openssl dgst -sha256 -hmac secret -r | cut -d ' ' -f 1)
	curl -fsS "$url" -H 'Content-Type: application/json' -H 'X-GitHub-Event: push' -H "X-GitHub-Delivery: $n" -H "X-Hub-Signature-256: sha256=$signature" -d "$body"
done
desk systemctl --user start holdmail-pull
for _ in $(seq 120); do desk holdmail hook log site | grep -v waits | grep -c push | grep -qx 5 && break; sleep 1; done`

// bootForManual boots a Debian on which nothing of holdmail is installed. users get a warm cache for their builds.
func bootForManual(t *testing.T, users ...string) box {
	t.Helper()
	b := bootWithCheckout(t, "bookworm", outside(t, "go env GOROOT"), "git", "nginx-light")
	b.addInternet(t)
	b.run(t, checkouts)
	b.run(t, "export HOME=/root; "+warmCache)
	for _, user := range users {
		b.runAs(t, user, warmCache)
	}
	return b
}

// happenings returns what the manual says has happened before a section, as a script for root on the first machine.
func happenings() map[string]string {
	return map[string]string{
		// A box has this machine's clock, which may have no time server.
		"Test it from outside": "holdmail doctor --dismiss || true",
		"Deploy on a push": `git init -q /srv/github/ann/site; git -C /srv/github/ann/site commit -q --allow-empty -m first
git config --system url./srv/github/.insteadOf https://github.com/`,
		"See what has arrived":   nightOfPushes,
		"Upgrade":                "cd /srv/origin; git commit -q --allow-empty -m second",
		"The relay does not run": "echo HOLDMAIL_LOG_LEVEL=loud >>/etc/holdmail/holdmail.env; ! systemctl restart holdmail",
		"The database is damaged": `setpriv --reuid ben --regid ben --clear-groups env HOME=/home/ben holdmail send ann "This one is unlucky"
systemctl stop holdmail; cd /mnt/ssd/holdmail
for at in $(grep -abo '"ciphertext":"' holdmail.db | cut -d : -f 1); do printf '!' | dd of=holdmail.db bs=1 seek=$((at + 20)) conv=notrunc; done
systemctl start holdmail`,
	}
}
