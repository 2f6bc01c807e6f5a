package container

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// Advice returns a text with advice. In a container, it replaces the commands that work only on a machine with the service.
func Advice(text string) string {
	if !Inside() {
		return text
	}
	return reword(text)
}

// recipes has the commands that cannot work in a container, and what replaces each.
var recipes = [][2]string{
	{"sudo holdmail tor --write", "the compose file with Tor (docs/docker.md)"},
	{"sudo holdmail setup --backups FOLDER", "a cron job on the host (docs/docker.md)"},
	{"sudo holdmail backup --whole FOLDER", "the command for a whole backup (docs/docker.md)"},
	{"sudo holdmail setup --data FOLDER, which sets HOLDMAIL_DATA", "a bind mount (docs/docker.md)"},
	{"sudo holdmail setup --data FOLDER", "a bind mount (docs/docker.md)"},
}

// phrases has pairs for strings.NewReplacer.
var phrases = []string{
	"must run: sudo ", "must run: sudo ", // the operator of another relay
	", or let cron run holdmail backup --whole", "",
	"Run: sudo apt install tor && sudo holdmail tor --write", "Use the compose file with Tor (docs/docker.md)",
	"install it (sudo apt install tor)", "use the compose file with Tor (docs/docker.md)",
	", or holdmail serve for a relay of your own", "",
	", or holdmail serve)", ")",
	"see holdmail setup --backups", "see docs/docker.md",
	"before holdmail tor --write creates", "before Tor creates",
	"sudo holdmail ", "holdmail ",
}

var (
	unitCommand = lazy.Regexp(`(?:sudo )?systemctl (start|stop|restart) holdmail(?:-pull)?`)
	torCommand  = lazy.Regexp(`sudo systemctl (?:restart|enable --now) tor`)
	logCommand  = lazy.Regexp(`sudo journalctl -u [\w@-]+`)
)

func reword(text string) string {
	var pairs []string
	for _, r := range recipes {
		pairs = append(pairs, "run "+r[0], "use "+r[1], "run: "+r[0], "use "+r[1], r[0], r[1])
	}
	text = strings.NewReplacer(append(pairs, phrases...)...).Replace(text)
	text = unitCommand().ReplaceAllString(text, "docker $1 CONTAINER")
	text = torCommand().ReplaceAllString(text, "docker restart CONTAINER")
	return logCommand().ReplaceAllString(text, "docker logs CONTAINER")
}

var loopback = lazy.Regexp(`(127\.0\.0\.1|localhost|\[::1\]):\d.*(refused|no program listens)|no program listens at (127\.0\.0\.1|localhost)`)

// AboutLoopback returns more advice for a problem in which a container has called its own loopback in vain, or else "".
func AboutLoopback(problem string) string {
	if !IsIsolated() || !loopback().MatchString(problem) {
		return ""
	}
	return "; in a container, localhost and 127.0.0.1 are the container itself, so name the other service or the host's address"
}
