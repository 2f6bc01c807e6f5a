//go:build slow

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// namespace is a machine with a network and a name server of its own. It ends with the test.
type namespace struct {
	name       string
	resolvConf string // the file that its programs see as /etc/resolv.conf
	hosts      string // and as /etc/hosts
}

func newNamespace(t testing.TB, nameServer string) namespace {
	t.Helper()
	dir := t.TempDir()
	n := namespace{fmt.Sprintf("holdmail-n-%d-%d", os.Getpid(), networks.Add(1)), filepath.Join(dir, "resolv.conf"), filepath.Join(dir, "hosts")}
	if err := os.WriteFile(n.resolvConf, []byte("nameserver "+nameServer+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	n.nameItself(t)
	mustIP(t, "netns", "add", n.name)
	t.Cleanup(func() { mustIP(t, "netns", "delete", n.name) })
	return n
}

// nameItself writes a hosts file in which the names mean this machine.
func (n namespace) nameItself(t testing.TB, names ...string) {
	t.Helper()
	if err := os.WriteFile(n.hosts, []byte("127.0.0.1 localhost "+strings.Join(names, " ")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// configure runs commands of ip on the machine.
func (n namespace) configure(t testing.TB, commands ...string) {
	t.Helper()
	ip := exec.Command("ip", "-n", n.name, "-batch", "-")
	ip.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	mustRun(t, ip)
}

// command returns the words that run a program on the machine.
func (n namespace) command(program ...string) []string {
	const script = `mount --bind "$0" /etc/resolv.conf; mount --bind "$1" /etc/hosts; shift; exec "$@"`
	return slices.Concat([]string{"ip", "netns", "exec", n.name, "sh", "-ec", script, n.resolvConf, n.hosts}, program)
}

// within calls open on the machine n. The sockets, files of /proc and processes that open creates belong to n.
func within[T any](n namespace, open func() (T, error)) (opened T, err error) {
	err = network{clients: n.name}.enter(func() (err error) {
		opened, err = open()
		return err
	})
	return opened, err
}

// dial connects from the machine to an IP address with a port.
func (n namespace) dial(address string) (net.Conn, error) {
	return within(n, func() (net.Conn, error) { return net.Dial("tcp", address) })
}

func (n namespace) listen(t testing.TB, address string) net.Listener {
	t.Helper()
	return network{clients: n.name}.listen(t, address)
}

// transport returns a transport that calls from the machine.
func (n namespace) transport() *http.Transport {
	return &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(_ context.Context, _, address string) (net.Conn, error) { return n.dial(address) },
	}
}

// newRelay returns a relay for the machine that is not started yet.
func (n namespace) newRelay(t testing.TB, env ...string) *relay {
	t.Helper()
	r := newRelay(t, env...)
	r.Run, r.client = n.command(r.Run...), &http.Client{Transport: n.transport()}
	return r
}

// counter returns the number in a column of the last line with a label in a file of the machine's /proc/net.
func (n namespace) counter(t testing.TB, file, label string, column int) (count int) {
	t.Helper()
	text, err := within(n, func() ([]byte, error) { return os.ReadFile("/proc/thread-self/net/" + file) })
	at := strings.LastIndex(string(text), label)
	if err != nil || at < 0 {
		t.Fatalf("no %q in %s: %v\n%s", label, file, err, text)
	}
	if _, err := fmt.Sscan(strings.Fields(string(text[at+len(label):]))[column], &count); err != nil {
		t.Fatal(err)
	}
	return count
}
