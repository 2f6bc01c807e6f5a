//go:build box && long

package test

import (
	"regexp"
	"strings"
	"testing"
)

// containProxy runs nginx for two domains in a network namespace that has the addresses of a container in Docker.
func containProxy(t *testing.T, b box) {
	t.Helper()
	b.write(t, "etc/nginx/conf.d/mail.conf", `server {
	listen 443 ssl;
	ssl_certificate /usr/local/share/ca-certificates/mail.crt;
	ssl_certificate_key /etc/nginx/mail.key;
	location / {
		proxy_pass http://172.17.0.1:4236;
		proxy_set_header X-Forwarded-For $remote_addr;
		client_max_body_size 5m;
	}
}`)
	b.write(t, "etc/systemd/system/nginx.service.d/network.conf", "[Service]\nNetworkNamespacePath=/run/netns/proxy\n")
	b.run(t, `ip netns add proxy; ip link add docker0 type veth peer name eth0 netns proxy
ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up
ip -n proxy address add 172.17.0.2/16 dev eth0; ip -n proxy link set eth0 up
echo 172.17.0.2 mail.example.org new.example.org >>/etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail -addext subjectAltName=DNS:mail.example.org,DNS:new.example.org \
	-keyout /etc/nginx/mail.key -out /usr/local/share/ca-certificates/mail.crt
update-ca-certificates; systemctl daemon-reload; systemctl restart nginx`)
}

func TestTheLinkWorksBehindAProxyInAContainerAndAfterAChange(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "nginx-light")
	containProxy(t, b)
	b.run(t, `useradd --create-home --shell /bin/bash ann; echo ann ALL=NOPASSWD:ALL >/etc/sudoers.d/ann; echo "PS1='[\$?] ann$ '" >>/home/ann/.profile
dpkg -i $DIST/holdmail_amd64.deb`)
	var screen strings.Builder
	defer func() { t.Log("the terminal has shown:\n" + screen.String()) }()
	s := b.login(t, &screen)
	answer := func(steps ...string) {
		for _, step := range steps {
			question, typed, _ := strings.Cut(step, "=")
			s.answer(question, typed)
		}
	}
	advised := func(pattern string) string { return regexp.MustCompile(pattern).FindString(screen.String()) }

	s.press("sudo holdmail setup\n")
	answer("Choose=3", "Public URL=https://mial.example.org", "address of the proxy", "Try again?=y", "Choose=3", "Public URL=https://mail.example.org", "address of the proxy")
	s.contains(s.answer("Try again?", "y"), []string{"502", "let it call 172.17.0.1:4236"})
	b.runAs(t, "ann", advised(`sudo holdmail config set ARCHON_BIND[^,]+`))
	answer("Choose", "Create an identity", "Close the relay?", "your own identity", "Another owner", "for 90 days?", "offered limits?", "larger envelope?",
		"Name for your link=ann", "Folder on another disk", "Save the recovery phrase", "URL of ntfy", "URL of a check")
	s.healthy()
	s.run(`holdmail send "$(holdmail identity show)" Before; sudo holdmail mailbox allow "$(holdmail identity show)" --notify http://127.0.0.1:82/topic`)

	s.press("sudo holdmail setup\n")
	answer("Choose=3", "Public URL=https://new.example.org", "address up?=y", "address of the proxy=172.16.0.0/12", "new identity? The old one is kept, with its mail. [y/N/r]=y",
		"your own identity", "Another owner", "larger envelope?", "Move the name ann", "Folder on another disk", "Save the recovery phrase", "URL of ntfy", "URL of a check")
	s.healthy("    https://new.example.org/to/ann\n")
	s.run(advised(`holdmail read --relay https://new.*`), "| Before")
	s.run(strings.TrimSuffix(advised(`sudo holdmail mailbox allow \S+ --notify URL`), "URL") + "http://127.0.0.1:82/topic")
	s.run("sudo holdmail mailbox list", "ann   https://new.example.org/to/ann")
	s.run("sudo holdmail doctor || true", "https://new.example.org/to/ann leads to its form")

	b.write(t, "etc/nginx/conf.d/strict.conf", `add_header Content-Security-Policy "default-src 'self'";`)
	s.press("sudo systemctl restart nginx; sudo holdmail doctor\n")
	s.healthy("Content-Security-Policy forbids its script")
}
