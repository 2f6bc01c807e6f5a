//go:build slow && linux

package installed

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
)

var update = flag.Bool("update", false, "write the answers to testdata/which-relay.txt")

const whichRelayLegend = `# Which relay each kind of command means. go test -tags slow -run TestWhichRelay -update writes this file.
#
# system, own, named: the relays with the settings file of the machine, of the user, and of --env-file.
# hand: a relay that is started by hand, without a file. else: such a relay in the folder of HOLDMAIL_DATA, at the socket
# of --socket, or at the port of ARCHON_DIDCOMM_PORT. A "+" means that the running relay was asked.
# state: the folder that systemd gives a service.
#
# change:   config set, setup, tor, mailbox         ask:      the sockets that status and others try, in order
# serve:    the file that a bare serve reads        stopped:  whose database backup, check and migrate open
# whole:    whose files a whole backup has          doctor:   whose file doctor compares with the running relay
# folder:   who runs in the folder of "stopped"     listen:   whom selftest and the wallet call
# outbound: whose Tor proxy the wallet uses
`

func TestWhichRelayIsMeant(t *testing.T) {
	var text strings.Builder
	text.WriteString(whichRelayLegend)
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, caller := range []string{"user", "root", "sudo"} {
		for _, installed := range []string{"nothing", "system-file", "system-service", "own-file", "own-service", "both-files", "both-services"} {
			fmt.Fprintln(table, "\ncaller\tinstalled\trunning\tgiven\t|\tchange\task\tserve\tstopped\twhole\tdoctor\tfolder\tlisten\toutbound")
			for _, running := range []string{"no", "yes", "by-hand"} {
				for _, given := range []string{"-", "--env-file", "--socket", "HOLDMAIL_DATA", "ARCHON_DIDCOMM_PORT"} {
					s := situation{caller, installed, running, given}
					t.Run("", func(t *testing.T) {
						fmt.Fprintf(table, "%s\t%s\t%s\t%s\t|\t%s\n", caller, installed, running, given, strings.Join(s.answers(t), "\t"))
					})
				}
			}
		}
	}
	table.Flush()

	const file = "testdata/which-relay.txt"
	if *update {
		if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	saved, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got, want := strings.Split(text.String(), "\n"), strings.Split(string(saved), "\n")
	if len(got) != len(want) {
		t.Fatalf("the table has %d lines, and %s has %d", len(got), file, len(want))
	}
	for i := range got {
		if strings.Join(strings.Fields(got[i]), " ") != strings.Join(strings.Fields(want[i]), " ") {
			t.Errorf("%s:%d:\n got %s\nwant %s", file, i+1, got[i], want[i])
		}
	}
}

// answers returns the columns of the table.
func (s situation) answers(t *testing.T) []string {
	m, file, socket := s.arrange(t)
	candidates := Find(file, stores)
	sockets := candidates.Sockets()
	if socket != "" {
		sockets = []string{socket}
	}
	var asked []string
	var answering string
	var running control.Settings
	for _, socket := range sockets {
		asked = append(asked, m.nameOf(socket))
		if settings, err := control.InForce(t.Context(), socket); err == nil && answering == "" {
			answering, running = socket, settings
		}
	}

	stopped, err := candidates.Stopped()
	if err != nil {
		t.Fatal(err)
	}
	whole := "no-file"
	if r, ok := candidates.OwnerOfFiles(answering); ok {
		whole = m.nameOf(r.File)
	}
	doctor := "-"
	if answering != "" {
		doctor = "no-file"
		if r, ok := candidates.Running(answering, running); ok {
			doctor = m.nameOf(r.File)
		}
	}
	listening, err := Listening()
	if err != nil {
		t.Fatal(err)
	}
	outbound := "no-relay"
	if c, found := OutboundSettings(); found {
		outbound = m.nameOf(c.TorProxy)
	}
	return []string{
		m.nameOf(candidates.Installation().File), strings.Join(asked, ","), m.nameOf(FileForServe()), m.nameOf(stopped.DataFolder), whole, doctor,
		m.nameOf(SocketOfFolder(t.Context(), sockets, stopped.DataFolder)), m.nameOf(fmt.Sprint(listening.Port)), outbound,
	}
}

func (m testMachine) all() []testRelay {
	return []testRelay{m.system, m.own, m.named, m.byHand, m.elsewhere}
}

// nameOf returns the name of the relay with a file, a data folder, a socket or a port. A "+" marks the port that a
// running relay has reported.
func (m testMachine) nameOf(value string) string {
	value = strings.TrimPrefix(strings.TrimPrefix(value, Root), "127.0.0.1:")
	switch value {
	case "":
		return "-"
	case "4236":
		return "default"
	case "/var/lib/holdmail":
		return "state"
	}
	for _, r := range m.all() {
		switch value {
		case r.file, r.data, r.socket, r.data + "/control.sock", fmt.Sprint(r.port):
			return r.name
		case fmt.Sprint(r.port + runningOffset):
			return r.name + "+"
		}
	}
	return value
}
