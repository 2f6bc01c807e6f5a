//go:build slow

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// writingCommand is a row of the table of full disks. Its scripts run in a home folder on the disk, and have the
// scriptFunctions. The friend, the relay at $URL and the folder $OUT have another disk.
type writingCommand struct {
	prepare string
	run     string
	show    string // prints what run changes
	want    string // a pattern for that, once run has succeeded
	inSteps bool   // a run that fails may have done a part
}

const scriptFunctions = `h() { "$HOLDMAIL" "$@"; }
friend() { HOME=$FRIENDS_HOME h "$@"; }
pull() { h pull --once --relay $URL --key $KEY --exec $OUT/program; }
`

const (
	withIdentity = `h identity new --relay $URL >$OUT/did; `
	withLetters  = withIdentity + `for n in 1 2 3 4 5; do friend send $(cat $OUT/did) letter$n; done; `
	withWebhooks = `h hook new door --relay $URL >$OUT/hook; pull
		for n in 1 2 3; do curl -fs --noproxy '*' -d ring$n $(grep -o 'http[^ ]*' $OUT/hook); done; `
	withBackups  = withLetters + `mkdir backups; h backup backups; `
	withOwnStore = withBackups + `HOLDMAIL_DATA=$HOME/data h restore backups; `
)

func writingCommands() map[string]writingCommand {
	const messages = `| grep -o '[0-9][0-9]* messages\|messages: [0-9]*'`
	return map[string]writingCommand{
		"identity new": {run: `h identity new --relay $URL`, show: `h identity show`, want: `^did:peer:`},
		"identity new --replace": {prepare: withIdentity, run: `h identity new --replace --relay $URL`,
			show: `h identity show | cmp -s - $OUT/did && echo old || h identity show; ls .config/holdmail/*.json`, want: `^did:peer:.*\n.*\.json\n.*\.json\n$`},
		"identity import": {prepare: `friend identity show --phrase >$OUT/phrase`, run: `h identity import --relay $URL <$OUT/phrase`,
			show: `h identity show`, want: `^did:peer:`},
		"identity relays": {prepare: withIdentity, run: `h identity relays https://other.example`, show: `h identity relays`, want: `other.example`},
		"contact add":     {prepare: `h contact add ann $FRIEND`, run: `h contact add bob did:web:bob.example`, show: `h contact list`, want: `ann.*\nbob`},
		"contact remove": {prepare: `h contact add ann $FRIEND; h contact add bob did:web:bob.example`, run: `h contact remove ann`,
			show: `h contact list`, want: `^bob.*\n$`},
		"send": {prepare: withIdentity, run: `h send $FRIEND hello`, show: `friend read >>$OUT/read; grep -c hello $OUT/read`, want: `^1\n$`},
		"outbox --cancel": {prepare: withIdentity + `h send --retry 0 --relay http://$CLOSED $FRIEND hello || true`, run: `h outbox --cancel all`,
			show: `h outbox | grep -c waiting`, want: `^0\n$`},
		"read": {prepare: withLetters + `h contact add ann $FRIEND`, run: `h read >>$OUT/read`, show: `grep -o 'letter.' $OUT/read | xargs`,
			want: `^letter1 letter2 letter3 letter4 letter5\n$`, inSteps: true},
		"read --attachments": {prepare: withIdentity + `seq 9000 >$OUT/photo; friend send $(cat $OUT/did) look --attach $OUT/photo; h read`,
			run: `h read --last 1 --attachments files`, show: `cat files/* 2>/dev/null | wc -l`, want: `^9000\n$`},
		"fetch --out": {prepare: withLetters, run: `h fetch --out mail`, show: `ls mail | wc -l; h read 2>&1`, want: `^5\nno new messages`, inSteps: true},
		"pair":        {run: `h pair`, show: `grep -c privateKey .config/holdmail/relay.json`, want: `^1\n$`},
		"hook new": {prepare: `h hook new door --relay $URL; echo whsec_a >$OUT/secret`, run: `h hook new shop --relay $URL --verify stripe --secret-file $OUT/secret`,
			show: `h hook list --relay $URL; cat .config/holdmail/hooks-secrets/*`, want: `door.*\nshop.*\nwhsec_a\n$`},
		"hook secret": {prepare: `echo whsec_a >$OUT/secret; h hook new shop --relay $URL --verify stripe --secret-file $OUT/secret; echo whsec_b >$OUT/secret`,
			run: `h hook secret shop --secret-file $OUT/secret`, show: `cat .config/holdmail/hooks-secrets/*`, want: `^whsec_b\n$`},
		"pull": {prepare: withWebhooks, run: `pull`, show: `xargs <$OUT/got`, want: `^ring1 ring2 ring3\n$`, inSteps: true},
		"pull of a backlog": {prepare: withWebhooks + `touch $OUT/busy; pull || true; rm $OUT/busy`, run: `pull`, show: `xargs <$OUT/got`,
			want: `^ring1 ring2 ring3\n$`, inSteps: true},
		"hook replay": {prepare: withWebhooks + `pull; : >$OUT/got`, run: `HOLDMAIL_PULL_RELAY=$URL HOLDMAIL_PULL_EXEC=$OUT/program h hook replay --key $KEY --since 1h`,
			show: `xargs <$OUT/got`, want: `^ring1 ring2 ring3\n$`, inSteps: true},
		"config set": {prepare: `echo HOLDMAIL_MAX_MESSAGES=5000 >env`, run: `h config set --env-file env HOLDMAIL_MAX_RECIPIENTS=7`,
			show: `cat env`, want: `MESSAGES=5000\n.*RECIPIENTS=7\n`},
		"config unset": {prepare: `printf 'HOLDMAIL_MAX_MESSAGES=5000\nHOLDMAIL_MAX_RECIPIENTS=7\n' >env`, run: `h config unset --env-file env HOLDMAIL_MAX_RECIPIENTS`,
			show: `grep -v '^#' env`, want: `^HOLDMAIL_MAX_MESSAGES=5000\n$`},
		"mailbox allow": {prepare: `echo did:web:ann.example >owners`, run: `h mailbox allow --file owners $FRIEND`, show: `cat owners`, want: `ann.example\ndid:peer:`},
		"mailbox deny": {prepare: `printf 'did:web:ann.example\ndid:web:bob.example\n' >owners`, run: `h mailbox deny --file owners did:web:bob.example`,
			show: `cat owners`, want: `^did:web:ann.example\n$`},
		"backup --keep": {prepare: withBackups + `friend send $(cat $OUT/did) more`, run: `h backup --keep 1 backups`,
			show: `ls -A backups | wc -l; h check backups/* ` + messages, want: `^1\n\D*6\D*$`},
		"backup --whole": {prepare: withLetters + `mkdir backups; touch env; h backup --unencrypted --env-file env backups; friend send $(cat $OUT/did) more`,
			run: `h backup --unencrypted --env-file env --keep 1 backups`, show: `ls -A backups | wc -l; h restore --dry-run --env-file env backups ` + messages, want: `^1\n\D*6\D*$`},
		"restore": {prepare: withOwnStore + `friend send $(cat $OUT/did) more; h backup $OUT/newer.db`, run: `HOLDMAIL_DATA=$HOME/data h restore $OUT/newer.db`,
			show: `h check data/holdmail.db ` + messages, want: `^\D*6\D*$`},
		"restore of a whole backup": {prepare: withLetters + `touch env; h backup --unencrypted --env-file env $OUT/whole.tar`,
			run: `HOLDMAIL_DATA=$HOME/data h restore --env-file env $OUT/whole.tar`, show: `h check data/holdmail.db ` + messages, want: `^\D*5\D*$`},
		"salvage": {prepare: withBackups, run: `h salvage backups/* new.db`, show: `ls -A; h check new.db ` + messages, want: `new.db\n\D*5\D*$`},
		"migrate": {prepare: withOwnStore, run: `h migrate --from $HOME/data --to $HOME/new`,
			show: `for f in data new; do h check $f/holdmail.db ` + messages + ` | grep 5; done`, want: `^(\D*5\D*\n){2}$`},
	}
}

// On a full disk a command does its work, or names the cause and changes nothing. Once there is space, it works.
func TestTheTableOfFullDisks(t *testing.T) {
	t.Parallel()
	for name, c := range writingCommands() {
		for _, pages := range sized([]int{0, 2}, []int{0, 1, 2, 3, 5, 8, 13}) {
			t.Run(fmt.Sprintf("%s, %d free", name, pages), func(t *testing.T) {
				t.Parallel()
				disk := faultdisk.Mount(t, "-t", "tmpfs", "-o", "size=48m", "tmpfs")
				run := newScripts(t, newFolderIn(t, disk))
				if said, code := run("set -e; " + c.prepare); code != 0 {
					t.Fatalf("the preparation exits with %d: %s", code, said)
				}
				show := func() string {
					shown, _ := run("exec 2>/dev/null; " + c.show)
					return shown
				}
				before := ""
				if !c.inSteps {
					before = show()
				}
				makeRoom := fillExcept(t, disk, pages)
				said, code := run(c.run)
				makeRoom()
				if code != 0 {
					if !strings.Contains(said, "no space left on device") && !strings.Contains(said, "the disk is full") {
						t.Errorf("it exits with %d and does not name the cause: %s", code, said)
					}
					if !c.inSteps && show() != before {
						t.Errorf("it has failed, and changed %q to %q: %s", before, show(), said)
					}
					if said, code = run(c.run); code != 0 {
						t.Fatalf("with space it exits with %d: %s", code, said)
					}
				}
				if got := show(); !regexp.MustCompile(c.want).MatchString(got) {
					t.Errorf("the result is %q, want %q; the command has said: %s", got, c.want, said)
				}
			})
		}
	}
}

// Two pages hold the letter and its next state, but not the copy too.
func TestACopyGivesItsRoomToALetterThatMustWait(t *testing.T) {
	t.Parallel()
	disk := faultdisk.Mount(t, "-t", "tmpfs", "-o", "size=48m", "tmpfs")
	run := newScripts(t, newFolderIn(t, disk))
	run(withIdentity + `friend identity new --relay http://$CLOSED --file $OUT/away.json >$OUT/away`)
	fillExcept(t, disk, 2)
	said, code := run(`h send $(cat $OUT/away) hello --private --retry 0`)
	if code != 75 || !strings.Contains(said, "the message waits in the outbox") || !strings.Contains(said, "no copy of this message is kept") {
		t.Errorf("send exits with %d and says %q; want 75, a letter that waits, and a warning about its copy", code, said)
	}
}

// fillExcept fills a tmpfs, but for some pages. It returns how to make room again.
func fillExcept(t *testing.T, disk string, pages int) (makeRoom func()) {
	filler := filepath.Join(disk, "filler")
	fill(t, filler)
	command(t, "truncate", fmt.Sprint("--size=-", pages*os.Getpagesize()), filler)
	return func() { command(t, "rm", filler) }
}

// newScripts starts a relay, and returns a function that runs the scripts of a writingCommand.
func newScripts(t *testing.T, home string) (run func(script string) (said string, code int)) {
	h, out, closed := pairedHome(t, nil), t.TempDir(), porttest.Closed(t)
	h.relay.start(t)
	friend := newPenPal(t).at(t, h.relay.URL)
	if err := writeProgram(filepath.Join(out, "program"), []byte("#!/bin/sh\ncd "+out+"\n[ ! -e busy ] || exit 75\necho $(cat) >>got\n")); err != nil {
		t.Fatal(err)
	}
	return func(script string) (string, int) {
		cmd := exec.Command("bash", "-c", scriptFunctions+script)
		cmd.Dir, cmd.Env = home, append(friend.command().Env, "HOME="+home, "HOLDMAIL="+tested, "HOLDMAIL_DATA="+h.relay.Dir, "URL="+h.relay.URL,
			"HOLDMAIL_PULL_STATE="+home+"/s", // the path of its socket must be short
			"KEY="+h.key(), "OUT="+out, "CLOSED="+closed, "FRIEND="+string(friend.DID), "FRIENDS_HOME="+friend.home)
		stdout, stderr, code := outcomeOf(t, cmd)
		return stdout + stderr, code
	}
}
