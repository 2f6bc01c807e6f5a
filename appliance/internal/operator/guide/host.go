package guide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/localpull"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// host is the real machine. It runs each command as a process of its own, so that the command does exactly what it does
// when it is typed.
type host struct {
	relay   installed.Relay
	flags   []string // that name the relay to a command
	user    caller
	program string
}

// findHost returns an error if the commands could not change the relay.
func findHost(settings relaycli.ServiceSettings) (h host, err error) {
	h.relay = settings.Installation().WithoutCallerEnv()
	if err := cmp.Or(settings.Candidates().CheckTakenOver(), h.relay.MayChange()); err != nil {
		return h, err
	}
	if h.relay.Kind == installed.OfUser && installed.SystemdRuns() && paths.Exists(installed.SystemFile()) {
		return h, errors.New("run this as root (sudo), to set up the machine's relay") // the user's own files stay after a takeover
	}
	if !paths.Exists(h.relay.File) && !h.relay.HasService() && h.relay.How() != status.Container && installed.HowAt("") != status.ByHand {
		return h, fmt.Errorf("no relay is installed, because %s is missing: run sudo sh install.sh first; for a home computer, see holdmail setup --help", h.relay.File)
	}
	if settings.EnvFile != "" {
		h.flags = []string{"--env-file", settings.EnvFile}
	}
	if h.user, err = findCaller(); err != nil {
		return h, err
	}
	h.program, err = os.Executable()
	return h, err
}

// State reads the settings, and asks the relay if it is running.
func (h host) State(ctx context.Context) (s state, err error) {
	loaded, err := h.relay.Load()
	if err != nil {
		return s, cli.AsRoot(installed.WithProblems(err, loaded))
	}
	s.Config = loaded.Config
	s.running, _ = relaycli.AskRelay(ctx, h.relay.Sockets(), control.Status) // doctor reports a relay that is stopped
	inForce, _ := relaycli.AskRelay(ctx, h.relay.Sockets(), control.InForce)
	s.addOutsideSettings(inForce.Values)
	s.list = owners.New(s.Mailboxes.Owners)
	s.closed = s.Mailboxes.Owners != nil
	if s.Mailboxes.File != "" {
		if s.list, err = readOwners(s.Mailboxes.File); err != nil {
			return s, fmt.Errorf("reading the list of owners %s: %w", s.Mailboxes.File, err)
		}
		s.closed = !s.list.Keeps("did:example:stranger")
	}
	_, s.pullsHere = localpull.Find(s.Config)
	s.userName = h.user.name
	s.identity, s.identityErr = h.user.identity()
	s.earlier = h.user.earlierIdentities()
	s.inContainer, s.containerNetworks = h.relay.How() == status.Container, container.Networks()
	s.hasTimer = h.relay.Kind == installed.OfSystem && h.relay.HasService()
	s.nightly, _ = recovery.ReadNightly() // setup --backups reports a damaged file
	s.freeBytes = -1                      // unknown
	s.is32Bit = strconv.IntSize == 32
	if free, limited := freeFor(s.DataFolder); s.Engine == "bolt" && limited {
		s.freeBytes = free
	}
	return s, nil
}

// freeFor is like boltfile.FreeAt for a folder that may not exist yet.
func freeFor(folder string) (bytes int64, limited bool) {
	bytes, limited, err := boltfile.FreeAt(folder)
	if parent := filepath.Dir(folder); errors.Is(err, fs.ErrNotExist) && parent != folder {
		return freeFor(parent)
	}
	return bytes, limited
}

// readOwners returns an empty list if the file is missing.
func readOwners(path string) (owners.List, error) {
	text, err := owners.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return owners.List{}, err
	}
	return owners.Parse(text)
}

// Connects calls the relay at a URL.
func (host) Connects(ctx context.Context, url string) bool {
	relay, err := client.New(url)
	if err == nil {
		defer relay.HTTP.CloseIdleConnections()
		err = relay.Health(ctx)
	}
	failed, ok := errors.AsType[*net.OpError](err)
	return !ok || failed.Op != "dial"
}

// CheckEndpoint calls no other address in the network. The Unix socket stays in the snapshot, because the advice names it.
func (h host) CheckEndpoint(ctx context.Context, s state) doctor.Finding {
	relay := s.running
	if relay.Time.IsZero() {
		return doctor.Finding{Text: "the relay is not running, so it cannot answer at " + s.Endpoint(), Do: h.relay.RestartCommand()}
	}
	relay.Endpoint, relay.Webhooks = s.Endpoint(), nil
	relay.Addresses = slices.DeleteFunc(slices.Clone(relay.Addresses), func(a status.Address) bool { return a.Kind != status.UnixSocket })
	return relaydoctor.Address(ctx, relay)[0]
}

// Line quotes the words for a shell.
func (h host) Line(c command) string {
	var words []string
	if !c.asUser && h.user.viaSudo != nil {
		words = []string{"sudo"}
	}
	words = append(words, cli.ProgramName())
	for _, word := range h.args(c) {
		words = append(words, terminal.ShellWord(word))
	}
	return strings.Join(words, " ")
}

func (h host) args(c command) []string {
	if c.asUser {
		return c.args
	}
	return slices.Concat(c.args, h.flags)
}

// Run interrupts the command when ctx ends, and waits while the command undoes its change.
func (h host) Run(ctx context.Context, c command) error {
	cmd := exec.CommandContext(ctx, h.program, h.args(c)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if c.asUser {
		h.user.own(cmd)
	}
	if cli.IsTerminal(os.Stdout) { // a file or a pipe gets the whole output
		cmd.Env = append(cmd.Environ(), cli.GuidedVariable+"=1")
	}
	err := cmd.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok && ended.Exited() {
		return errFailed
	}
	return err
}
