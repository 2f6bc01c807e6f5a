//go:build box && long

package test

import (
	"regexp"
	"strings"
	"testing"
)

// prepareProxy gives a box a public address, and an nginx for mail.example.org that has its default limit of 1 MB.
func prepareProxy(t *testing.T, b box) {
	t.Helper()
	b.write(t, "etc/nginx/conf.d/mail.conf", `server {
	listen [2a00:1122::1]:443 ssl;
	ssl_certificate /usr/local/share/ca-certificates/mail.crt;
	ssl_certificate_key /etc/nginx/mail.key;
	location / {
		proxy_pass http://127.0.0.1:4236;
		proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
	}
}`)
	b.run(t, `ip address add 2a00:1122::1/128 dev lo nodad; echo 2a00:1122::1 mail.example.org >>/etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mail -addext subjectAltName=DNS:mail.example.org \
	-keyout /etc/nginx/mail.key -out /usr/local/share/ca-certificates/mail.crt
update-ca-certificates; systemctl restart nginx`)
}

// printed returns the commands that stand indented in the output of a command.
func printed(out string) (commands []string) {
	for _, found := range regexp.MustCompile(`(?m)^    ((?:sudo )?holdmail .*)$`).FindAllStringSubmatch(out, -1) {
		commands = append(commands, found[1])
	}
	return commands
}

// The public address is one of IPv6, and the journal is in memory, as on Raspberry Pi OS.
func TestThePrintedLinesLeadFromThePackageToAFriendAndAWebhook(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "nginx-light")
	prepareProxy(t, b)
	b.write(t, "etc/systemd/journald.conf.d/memory.conf", "[Journal]\nStorage=volatile\n")
	b.write(t, "etc/sudoers.d/ann", "ann ALL=NOPASSWD:ALL\n")
	b.run(t, `systemctl restart systemd-journald; useradd --create-home --groups adm ann; useradd --create-home bob; loginctl enable-linger ann
echo "PS1='[\$?] ann$ '" >>/home/ann/.profile`)
	var screen strings.Builder
	defer func() { t.Log("the terminal has shown:\n" + screen.String()) }()
	s := b.login(t, &screen)
	s.run("sudo dpkg -i "+strings.TrimSpace(b.run(t, "echo $DIST"))+"/holdmail_amd64.deb", "with: sudo holdmail setup\n")

	s.press("sudo holdmail setup\n")
	for _, step := range [][2]string{
		{"Choose 1 to 4", "3"}, {"Public URL", "https://mail.example.org"}, {"IP address of the proxy", ""}, {"Create an identity", "y"},
		{"Close the relay? [Y/n]", ""}, {"your own identity", ""}, {"Another owner", ""}, {"for 90 days?", ""}, {"Use the offered limits? [Y/n]", ""},
		{"larger envelope? [y/N]", "y"}, {"Name for your link", "ann"}, {"Folder on another disk", ""}, {"Save the recovery phrase", ""}, {"URL of ntfy", ""}, {"URL of a check", ""},
	} {
		s.answer(step[0], step[1])
	}
	setting := regexp.MustCompile(`client_max_body_size \w+`).FindString(s.until("Try again?"))
	b.run(t, "echo '"+setting+";' >/etc/nginx/conf.d/size.conf; systemctl restart nginx")
	s.press("y\n")
	lines := printed(s.healthy("--largest https://mail.example.org/didcomm\n\ntesting https://mail.example.org/didcomm: PASS\n", "MB in the form of your link"))
	b.run(t, "holdmail status | grep '^envelopes  *0 of'")
	b.runAs(t, "bob", strings.Join(lines[len(lines)-3:], "\n"))
	s.run("holdmail read", "  | Hello\n")

	s.run(`printf '#!/bin/sh\ncat >/home/ann/event\n' >script; chmod +x script`)
	out := s.run("holdmail pair")
	filled := strings.NewReplacer("https://relay.example", "http://127.0.0.1:4236", "--to 3000", "--to ./script")
	shown := ""
	for _, line := range printed(out) {
		shown += s.run(filled.Replace(line))
	}
	b.run(t, "curl --fail --data 'Hello, World!' "+regexp.MustCompile(`https://mail.example.org/hooks/\S+`).FindString(shown))
	b.await(t, recovery, "grep -x 'Hello, World!' /home/ann/event")
	s.run("journalctl --no-pager --user-unit holdmail-pull", "pulling deliveries")
}
