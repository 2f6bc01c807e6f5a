//go:build box && long && docker

package test

import (
	"regexp"
	"strings"
	"testing"
)

const (
	dockerPage = "docker.md"
	readMail   = "/mnt/holdmail read"
)

func TestDockerAlone(t *testing.T) {
	runInGuest(t, []guestPart{
		{"start", startsFromAClone}, {"upgrade", keepsItsVolume}, {"data", movesAndRestoresItsData}, {"network", seesItsClients},
		{"release", startsWithoutAClone}, {"unnamed", namesItsVolume},
	})
}

func TestDockerBesideOthers(t *testing.T) {
	runInGuest(t, []guestPart{
		{"tor", runsBesideTor}, {"pull", pullsForAnApp}, {"archon", replacesArchonsRelay}, {"several", runsSeveralRelays},
	})
}

type guestPart struct {
	name string
	test func(guest)
}

// runInGuest runs the parts in turn on a new machine. Each part begins without containers and volumes.
func runInGuest(t *testing.T, parts []guestPart) {
	t.Parallel() // a machine uses only one core
	machine := bootGuest(t)
	for _, part := range parts {
		t.Run(part.name, func(t *testing.T) {
			g := guest{t, machine.disk, "/holdmail/packaging/docker"}
			defer g.run(`for id in $(docker ps --all --quiet); do docker logs --tail 15 $id; docker rm --force $id; done
docker volume prune --all --force; docker network prune --force; git clean -xdf`)
			part.test(g)
		})
	}
}

// wantOwnHints checks that an output has no advice for a machine with the service, and no address of Docker's network.
func (g guest) wantOwnHints(out string) {
	g.t.Helper()
	if found := regexp.MustCompile(`systemctl|journalctl|sudo holdmail|tor --write|setup --backups|//172\.|sudo chown.*/data`).FindAllString(out, -1); found != nil {
		g.t.Errorf("a container prints %q", found)
	}
}

// wantVersion checks which version the build has given to the linker.
func (g guest) wantVersion() {
	g.t.Helper()
	version := strings.TrimSpace(g.run("sh /mnt/clone/packaging/version"))
	g.run("docker cp docker-holdmail-1:/usr/share/doc/holdmail/NOTICES - | tar -xO", "main.version="+version+" ")
}

// wantPage checks that the link in an output works once, and only under the name of this machine.
func (g guest) wantPage(out string) {
	g.t.Helper()
	page, secret, _ := strings.Cut(regexp.MustCompile(`http://127\S+#\S+`).FindString(out), "#")
	g.run(`open() { curl -so /dev/null -w '%{http_code} ' -X POST -H 'Authorization: Bearer `+secret+`' "$@" `+page+`session; }
open -H 'Host: other.example'; open; open; fails far curl -s http://203.0.113.1:4238/`, "421 200 401")
}

func startsFromAClone(g guest) {
	g.in("/holdmail").run(g.docs(dockerPage, "Start the relay")[0], "PASS")
	g.wantVersion()
	g.wantOwnHints(g.run("relay status; fails relay doctor; fails relay tor --write; docker compose logs", "no Tor on this machine: use the compose file"))
	g.run(`fails relay setup --data /mail; relay setup --home "$(/mnt/holdmail pair)"`, "cannot set this up", "with HTTPS or Tor")
	g.wantPage(g.run(g.docs(dockerPage, "Open the status page")[0]))

	setup, restart, _ := strings.Cut(g.docs(dockerPage, "Set it up")[0], "\n")
	s := g.login()
	s.press(setup + "\n")
	for _, step := range [][2]string{
		{"Choose 2 to 4", "3"}, {"Public URL", "https://mail.example.org"}, {"IP address of the proxy", ""}, {"Create an identity", "y"},
		{"Close the relay?", "y"}, {"your own identity", ""}, {"Another owner", strings.TrimSpace(g.run("/mnt/holdmail identity show 2>/dev/null"))},
		{"Another owner", ""}, {"for 90 days?", ""}, {"Use the offered limits?", "y"}, {"larger envelope?", "y"}, {"Name for your link", "ann"},
		{"Save the recovery phrase", ""}, {"URL of ntfy", ""}, {"URL of a check", ""},
	} {
		s.answer(step[0], step[1])
	}
	s.ended("0", "Restart the container")
	g.wantOwnHints(s.screen.String())
	g.run(restart+"; send guided; relay status; far "+readMail+" --relay https://mail.example.org", "closed", "| guided")
}

func keepsItsVolume(g guest) {
	g.run("git reset --quiet --hard 7f3a7dca; docker tag released ghcr.io/holdmail/holdmail; up; send old")
	// The earlier image must also start with the new file.
	g.run("git pull --quiet; up; docker compose exec holdmail /holdmail version", "7f3a7dca")
	g.run("export DOCKER_BUILDKIT=0\n"+g.docs(dockerPage, "Upgrade")[0], "Step 1/")
	g.wantVersion()
	g.run(readMail+"; relay status | grep '^envelopes  *0 of'", "| old")
	g.wantOwnHints(g.run("docker compose stop; docker compose run --rm -T holdmail restore - <mail.db"))
	g.run(g.docs(dockerPage, "Go back after an upgrade")[0]+"\ndocker compose exec holdmail /holdmail status", "7f3a7dca", " 1 of ")
	g.run("docker compose build")
}

func movesAndRestoresItsData(g guest) {
	backup := g.docs(dockerPage, "Back up")
	g.run("up; send saved; relay config set HOLDMAIL_PUBLIC_URL=https://mail.example.org ARCHON_BIND_ADDRESS=127.0.0.1")
	g.override(backup[0])
	g.run(backup[1])
	g.wantOwnHints(g.run("docker compose down --volumes\n"+g.docs(dockerPage, "Restore")[0]+"\nrelay status", "https://mail.example.org/didcomm", "the setting ARCHON_BIND_ADDRESS"))

	folder := g.docs(dockerPage, "Keep the data in a folder")
	g.run(folder[0])
	g.override(folder[1])
	g.run("up; docker volume rm docker_mail; "+readMail, "| saved")
	g.wantOwnHints(g.run("docker compose stop; chown -R 1000 /srv/holdmail; fails docker compose run --rm holdmail", "sudo chown -R 65532 SOURCE"))
	g.override(folder[1] + "\n    user: '1000:1000'")
	g.run("up; relay selftest")
}

func startsWithoutAClone(clone guest) {
	clone.run("up; send cloned; docker compose down; mkdir /elsewhere; ./release-compose >/elsewhere/compose.yaml")
	g := clone.in("/elsewhere")
	g.run("up; docker exec holdmail-holdmail-1 holdmail selftest; docker compose down; docker volume rm holdmail_mail", "PASS")
	g.run("echo COMPOSE_PROJECT_NAME=docker >.env; up; "+readMail, "| cloned")
}

func namesItsVolume(g guest) {
	const start = `start() { docker run --detach --publish 127.0.0.1:4236:4236 "$@" ghcr.io/holdmail/holdmail; }; `
	examples := g.docs(dockerPage, "Name the volume")
	for flags, commands := range map[string]string{"": examples[0], "--rm": examples[1] + "\n" + examples[0]} {
		g.run(start + "start --name relay " + flags + "; send unnamed\n" + commands)
		g.run(start+"start --name named --volume holdmail:/data; soon /mnt/holdmail health; "+readMail, "| unnamed")
		g.run("docker rm --force relay named; docker volume rm holdmail")
	}
}

func seesItsClients(g guest) {
	const ask = `ask() { far curl -s -H 'Host: home.example.org' "http://$1:4236/api/v1/didcomm-endpoint"; }; `
	onion := strings.Repeat("a", 51) + "m2dqd.onion"
	g.run("up; relay config set HOLDMAIL_ONION_LISTEN=127.0.0.1:4237 HOLDMAIL_ONION_NAME=" + onion + " ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:9050")
	g.run("docker compose restart; soon curl -s 127.0.0.1:4236/api/v1/didcomm-endpoint; fails relay doctor", onion, "are the container itself")
	told := g.run(ask + "ask 203.0.113.1; fails ask '[2a00:1122::1]'")
	g.override(g.docs(dockerPage, "Accept IPv6")[0])
	if told += g.run(ask + "up; ask '[2a00:1122::1]'"); strings.Contains(told, onion) {
		g.t.Error("a client from the Internet learns the onion address")
	}
	g.wantPage(g.run("relay page"))

	g.override("services: {holdmail: {environment: {HOLDMAIL_PAGE_HOST_PORT: ''}}}")
	g.run("up; relay page; fails curl -s 127.0.0.1:4238", "set HOLDMAIL_PAGE_HOST_PORT")
	g.run("relay config set ARCHON_BIND_ADDRESS=127.0.0.1", "a published port does not reach")
	g.run("docker compose restart; soon relay health; fails relay doctor", "unset ARCHON_BIND_ADDRESS")
}

func runsBesideTor(g guest) {
	g = g.in("/holdmail/packaging/docker/tor")
	examples := g.docs(dockerPage, "Run an onion relay")
	g.in("/holdmail").run(examples[0])
	const printName = "docker compose exec -T tor cat /var/lib/tor/holdmail/hostname"
	name := strings.TrimSpace(g.run(printName))
	for _, change := range []string{"true", "docker compose restart tor", "docker kill holdmail-tor-holdmail-1", "docker compose down"} {
		// curl sees the socket as Tor does, has Tor's user, and begins with Tor's line for a circuit.
		g.wantOwnHints(g.run(change+`; up; cd "/proc/$(docker inspect --format '{{.State.Pid}}' holdmail-tor-tor-1)/root"
setpriv --reuid 65532 --regid 65532 --clear-groups curl -fsS -X "$(printf 'PROXY TCP6 fc00:dead:beef:4dad::0:1 ::1 1 80\r\nGET')" \
 --unix-socket run/holdmail/onion.sock http://`+name+`/api/v1/didcomm-endpoint
cd -; relay status; fails curl -s 127.0.0.1:4236; test "$(`+printName+`)" = `+name, `"http://`+name+`/didcomm"`))
	}
	keep := g.docs(dockerPage, "Keep an onion address")
	g.run(examples[1]+"\ndocker compose down --volumes; up\n"+keep[1]+"\nup; "+printName, name)
	g.run("stat -c %a ~/onion-key.tar; rm ~/onion-key.tar", "600")
	// A backup with the key, as a service makes it.
	g.run(`age-keygen -o key; relay config set HOLDMAIL_ONION_NAME=`+name+`; docker compose stop
docker compose run --rm -T --volume holdmail-tor_key:/key holdmail backup --whole --service-dir /key/holdmail --recipient "$(age-keygen -y key)" - >backup
docker compose down --volumes; age -d -i key backup | docker compose run --rm -T holdmail restore -; up
`+keep[0]+"\n"+keep[1]+`
up; test "$(`+printName+`)" = `+name, "copy it into Tor's container")
	g.run("stat -c %a ~/onion-key.tar", "600")
	g.run("fails relay doctor", "the SOCKS port of Tor can be reached at tor:9050")
}

func pullsForAnApp(relay guest) {
	relay.override(relay.docs(dockerPage, "Put a proxy in front")[0])
	relay.run("up; far /mnt/holdmail selftest https://mail.example.org/didcomm; fails far curl -s 203.0.113.1:4236")

	g := relay.in("/holdmail/packaging/docker/pull")
	examples := g.docs(dockerPage, "Fetch webhooks beside an app")
	g.override("services: {pull: {extra_hosts: ['mail.example.org:203.0.113.1']}}")
	code := regexp.MustCompile(`hm1\.\S+`).FindString(g.in("/holdmail").run(examples[0]))
	relay.run("relay setup --home " + code + "; docker compose restart; soon relay health")
	hook := regexp.MustCompile(`https://\S+/hooks/\S+`).FindString(g.run(examples[1]))
	g.run("far curl -fsS -A the-sender -d hello "+hook+"; soon sh -c 'docker compose logs app | grep the-sender'; docker compose ps pull", "(healthy)")

	recipes := g.docs(dockerPage, "Set it up")
	g.run("docker build --tag own - <<'END'\nFROM debian:stable-slim\nENV HOME=/home/app\n" + recipes[len(recipes)-1] + "\nEND")
	g.run("docker run --rm --volume holdmail-pull_home:/data own pair --show", code)
	g.run("for flag in '' --show; do docker run --rm --volume fresh:/data own pair $flag; done")

	s := g.login()
	for _, page := range []string{examples[2], "docker compose exec pull holdmail hook page"} {
		s.press(page + "\n")
		if out := s.line("Press Enter for a new link"); page == examples[2] {
			g.wantPage(out)
		} else {
			s.contains(out, []string{"the host's network"})
		}
		s.press("\x03")
		s.ended("0")
	}
	relay.run("docker compose stop")
	g.run("soon sh -c '! docker compose exec pull holdmail health --fetch'", "holdmail pull: ")
}

func replacesArchonsRelay(g guest) {
	g.run("cp -r ../test/testdata/archon /archon")
	g = g.in("/archon")
	g.run(`printf 'COMPOSE_PROFILES=didcomm\nARCHON_DIDCOMM_DB=redis\n' >.env; docker compose up --detach; send waiting`)
	others := g.run("docker compose ps --quiet gatekeeper redis tor drawbridge")
	g.run(g.docs("archon.md", "holdmail behind a gateway")[0])
	g.run(`up; docker compose ps --quiet gatekeeper redis tor drawbridge; test -z "$(docker ps --all --quiet --filter ancestor=released)"`, others)
	g.run(readMail+" --relay http://127.0.0.1:4222; docker compose exec didcomm holdmail status", "| waiting", "tor:9050", "http://gatekeeper:4224")
	g.run("sed -i s/=redis/=bolt/ .env; up; send kept; docker compose down; up; "+readMail, "| kept")
}

func runsSeveralRelays(g guest) {
	g.override(g.docs(dockerPage, "Serve HTTPS without a proxy")[0])
	g.run("caddy stop; up; far curl -fsS http://mail.example.org:443/health; docker compose down")
	g = g.in("/holdmail/packaging/docker/several")
	g.override("services: {caddy: {volumes: ['/mnt:/mnt:ro']}}")
	g.run("sed -i '1a tls /mnt/mail.crt /mnt/mail.key' Caddyfile; up; soon far /mnt/holdmail selftest https://mail.example.org/didcomm", "PASS")
}

// The Go image is empty, and gets this machine's programs and Go's caches as mounts.
func TestDockerfileSourceCompiles(t *testing.T) {
	outside(t, `images() { unshare --net buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs "$@"; }
work=$1
git clone --quiet . "$work/clone"
base=$(images from scratch)
files=$(images mount "$base")
cp -P --parents /bin /lib /lib64 /etc/alternatives/awk /etc/ssl/certs/ca-certificates.crt "$files"
mkdir "$files/tmp"
images config --env PATH=/goroot/bin:/usr/bin --env GOCACHE=/cache --env GOMODCACHE=/modules --env GOPROXY=off "$base"
images commit --quiet "$base" go
go mod download
images build --format docker --isolation chroot --pull-never --build-arg GO_IMAGE=localhost/go --tag holdmail \
	--volume /usr:/usr:ro --volume "$(go env GOROOT):/goroot:ro" --volume "$(go env GOCACHE):/cache" --volume "$(go env GOMODCACHE):/modules" \
	--file packaging/docker/Dockerfile.source "$work/clone"
files=$(images mount "$(images from holdmail)")
chroot --userspec 65532:65532 "$files" /holdmail version | grep -F "holdmail $(sh "$work/clone/packaging/version") go"
grep -q 'The Go Authors' "$files/usr/share/doc/holdmail/NOTICES"`, t.TempDir())
}
