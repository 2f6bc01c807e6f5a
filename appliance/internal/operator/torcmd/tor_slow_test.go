//go:build slow

package torcmd

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/status"
)

// In the texts of these tests, @ stands for the folder of a machine.
const (
	offline   = "DataDirectory @/data\nDisableNetwork 1\nGeoIPFile /dev/null\nGeoIPv6File /dev/null\n"
	ownLines  = "HiddenServiceDir @/keys\nHiddenServicePort 80 unix:@/onion.sock\nHiddenServiceExportCircuitID haproxy\n"
	beginLine = "# holdmail: begin. \"holdmail tor --write\" writes all down to the end mark.\n"
	endLine   = "# holdmail: end\n"
	oldBlock  = beginLine + ownLines + endLine
	shop      = "HiddenServiceDir @/shop\nHiddenServicePort 80 127.0.0.1:8080\n"
	ssh       = "HiddenServicePort 22 127.0.0.1:22\n"
	flood     = "HiddenServiceEnableIntroDoSDefense 1\n"
	singleHop = "SocksPort 0\nHiddenServiceNonAnonymousMode 1\nHiddenServiceSingleHopMode 1\n"
	givenOut  = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"
)

// machine is a folder with a torrc and the settings of a relay.
type machine struct {
	*testing.T
	dir string
}

func newMachine(t *testing.T, torrc string) machine {
	m := machine{t, t.TempDir()}
	m.write("torrc", offline+torrc)
	m.write("included", "")
	m.write("relay.env", "HOLDMAIL_ONION_LISTEN=@/onion.sock\n")
	return m
}

func (m machine) expand(text string) string { return strings.ReplaceAll(text, "@", m.dir) }

func (m machine) write(name, text string) {
	m.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(m.expand(text)), 0o600); err != nil {
		m.Fatal(err)
	}
}

func (m machine) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(m.dir, name))
	return strings.ReplaceAll(string(text), m.dir, "@")
}

func (m machine) setting(name string) string {
	return installed.FileVariables(m.read("relay.env"))[name]
}

// printed returns what run prints, and then its error.
func (m machine) printed(run func() error) (string, error) {
	m.Helper()
	file, err := os.Create(filepath.Join(m.dir, "output"))
	if err != nil {
		m.Fatal(err)
	}
	defer file.Close()
	stdout, stderr := os.Stdout, os.Stderr
	os.Stdout, os.Stderr = file, file
	err = run()
	os.Stdout, os.Stderr = stdout, stderr
	fmt.Fprintln(file, err)
	return m.read("output"), err
}

// run runs holdmail tor. Its test of the address fails, because no relay runs.
func (m machine) run(s Setup) string {
	s.Torrc, s.Wait, s.ServiceSettings = m.expand("@/torrc"), 1, relaycli.ServiceSettings{EnvFile: m.expand("@/relay.env")}
	s.ServiceDir = m.expand(s.ServiceDir)
	out, _ := m.printed(func() error { return s.Run(m.Context()) })
	return out
}

func (m machine) site() *Site {
	c := config.Config{OnionName: m.setting(nameSetting), TorProxy: m.setting(proxySetting)}
	c.Onion.Listen, c.Onion.Circuits = m.expand("@/onion.sock"), true
	return findAmong(m.Context(), []localtor.Tor{{Torrc: m.expand("@/torrc")}}, c, m.expand("@/keys"))
}

// createKeys runs Tor until it has written the name in a folder, and returns that name.
func (m machine) createKeys(folder string) string {
	m.Helper()
	m.write("keygen", offline+"SocksPort 0\nHiddenServiceDir @/"+folder+"\nHiddenServicePort 80\n")
	tor := exec.Command("tor", "--quiet", "-f", m.expand("@/keygen"))
	if err := tor.Start(); err != nil {
		m.Fatal(err)
	}
	defer func() { _, _ = tor.Process.Kill(), tor.Wait() }()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if name := nameIn(m.expand("@/" + folder)); name != "" {
			return name
		}
	}
	m.Fatal("Tor has created no key")
	return ""
}

// services returns the lines of the onion services, as Tor itself prints them.
func (m machine) services() string {
	out, err := exec.Command("tor", "--dump-config", "short", "-f", m.expand("@/torrc")).Output()
	if err != nil {
		return "rejected"
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(out))), func(line string) bool {
		return !strings.HasPrefix(line, "HiddenService") || strings.Contains(line, "Mode ")
	})
	return strings.ReplaceAll(strings.Join(lines, ""), m.dir, "@")
}

// purge runs the part of install.sh --purge that concerns one Tor.
func (m machine) purge() error {
	s := &Site{tor: localtor.Tor{Torrc: m.expand("@/torrc")}}
	return s.purge(m.Context(), m.expand("@/keys"), false)
}

func TestEachCommandLeavesATorrcThatTorAccepts(t *testing.T) {
	for _, tt := range []struct {
		name, torrc, included string
		written, purged       string // the services that are in force afterwards
		says                  string // when the block is written
		refused, purgeRefused bool
	}{
		{name: "no service", written: ownLines},
		{name: "a neighbour", torrc: shop, written: shop + ownLines, purged: shop},
		{name: "an earlier block", torrc: shop + oldBlock, written: shop + ownLines, purged: shop},
		{name: "lines against floods", torrc: oldBlock + flood + shop, written: ownLines + flood + shop, purged: shop},
		{name: "a port far below", torrc: shop + oldBlock + "\n# ssh\nNickname x\n" + ssh, written: shop + ownLines + ssh, purged: shop},
		{name: "a port in the block", torrc: shop + beginLine + ownLines + ssh + endLine, written: shop + ownLines + ssh, purged: shop, says: ssh},
		{name: "a service in the block", torrc: beginLine + ownLines + shop + endLine, written: ownLines + shop, purged: shop, says: "HiddenServiceDir @/shop"},
		{name: "a service above ours in the block", torrc: beginLine + shop + ownLines + endLine, written: shop + ownLines, purged: shop, says: "HiddenServiceDir @/shop"},
		{name: "an edited target", torrc: strings.Replace(oldBlock, "unix:@/onion.sock", "81", 1), written: ownLines, says: "HiddenServicePort 80 81"},
		{name: "a continued line in lower case", torrc: oldBlock + "hiddenserviceport 22 \\\n127.0.0.1:22\n" + shop, written: ownLines + ssh + shop, purged: shop},
		{name: "carriage returns", torrc: strings.ReplaceAll(oldBlock+flood+shop, "\n", "\r\n"), written: ownLines + flood + shop, purged: shop},
		{name: "a line that is continued after a carriage return", torrc: strings.ReplaceAll(shop+"HiddenServicePort 22 \\\n127.0.0.1:22\n", "\n", "\r\n"), written: shop + ssh + ownLines, purged: shop + ssh},
		{name: "an included service", torrc: oldBlock + "%include @/included\n" + ssh, included: shop, written: ownLines + shop + ssh, purged: shop + ssh},
		{name: "a line below an include", torrc: oldBlock + "%include @/included\n" + ssh, included: "Nickname x\n", written: ownLines + ssh},
		{
			name: "an included port that would go to the neighbour", torrc: shop + oldBlock + "%include @/included\n", included: ssh,
			written: shop + ownLines + ssh, purged: shop + ownLines + ssh, purgeRefused: true,
		},
		{
			name: "an included line that would stop Tor", torrc: oldBlock + "%include @/included\n", included: flood,
			written: ownLines + flood, purged: ownLines + flood, purgeRefused: true,
		},
		{name: "the owner's own lines", torrc: ownLines + shop, written: ownLines + shop, purged: shop, says: "unchanged @/torrc"},
		{name: "own lines in an included file", torrc: "%include @/included\n", included: ownLines, written: ownLines, purged: ownLines, says: "unchanged @/torrc"},
		{
			name: "own lines without the header", torrc: "HiddenServiceDir @/keys\nHiddenServicePort 80 unix:@/onion.sock\n",
			written: "HiddenServiceDir @/keys\nHiddenServicePort 80 unix:@/onion.sock\n", says: "HOLDMAIL_ONION_CIRCUITS", refused: true,
		},
		{name: "single-hop mode", torrc: "%include @/included\n", included: singleHop, written: ownLines, says: "single-hop"},
		{name: "the sandbox", torrc: "%include @/included\n", included: "Sandbox 1\n", written: ownLines, says: "restart it"},
		{name: "a mistake beside the block", torrc: "NoSuchOption 1\n\n" + oldBlock, written: "rejected", purged: "rejected", says: "NoSuchOption", refused: true},
		{name: "a mark is missing", torrc: shop + ownLines + endLine, written: shop + ownLines, purged: shop, says: "one mark", refused: true},
	} {
		for name, command := range map[string]func(machine) string{
			"tor --write": func(m machine) string {
				return m.run(Setup{Write: true, ServiceDir: "@/keys", Socks: porttest.Closed(m)})
			},
			"restore and the take-over": func(m machine) string {
				out, _ := m.printed(func() error { _, err := m.site().Connect(m.Context()); return err })
				return out
			},
		} {
			t.Run(tt.name+"/"+name, func(t *testing.T) {
				m := newMachine(t, tt.torrc)
				m.write("included", tt.included)
				m.fakeKey("keys", givenOut)
				before, out := m.read("torrc"), command(m)
				if got := m.services(); got != tt.written || !strings.Contains(out, tt.says) {
					t.Errorf("in force is\n%s\nwant\n%s\nand %q in\n%s", got, tt.written, tt.says, out)
				}
				if tt.refused && (m.read("torrc") != before || m.setting(nameSetting) != "") {
					t.Errorf("a refusal has left\n%s\n%s", m.read("torrc"), m.read("relay.env"))
				}
				written := m.read("torrc")
				if command(m); m.read("torrc") != written {
					t.Errorf("a second run has changed\n%s\nto\n%s", written, m.read("torrc"))
				}
				m.wantPurged(tt.purged, tt.purgeRefused)
				if !strings.Contains(tt.torrc+tt.included, "keys") && m.read("torrc") != before {
					t.Errorf("the purge has left %q, want %q", m.read("torrc"), before)
				}
			})
		}
		if strings.Contains(tt.torrc, beginLine) {
			t.Run(tt.name+"/only the purge", func(t *testing.T) {
				m := newMachine(t, tt.torrc)
				m.write("included", tt.included)
				m.fakeKey("keys", givenOut)
				m.wantPurged(tt.purged, tt.purgeRefused)
			})
		}
	}
}

// fakeKey fills a folder as Tor does. Tor reads the key only when it runs.
func (m machine) fakeKey(folder, name string) {
	m.Helper()
	if err := os.Mkdir(filepath.Join(m.dir, folder), 0o700); err != nil {
		m.Fatal(err)
	}
	m.write(folder+"/hostname", name+"\n")
	m.write(folder+"/"+secretKey, "key")
}

func (m machine) wantPurged(services string, refused bool) {
	m.Helper()
	before := m.read("torrc")
	out, err := m.printed(m.purge)
	if got := m.services(); got != services || (err != nil) != refused || (m.read("keys/hostname") != "") != refused {
		m.Errorf("after the purge, in force is\n%s\nwant\n%s\nand a refusal that keeps the key: %t\n%s", got, services, refused, out)
	}
	for line := range strings.Lines(before) {
		if !strings.Contains(m.read("torrc")+out+beginLine+endLine, terminal.Line(strings.TrimSpace(line))) {
			m.Errorf("the purge has dropped %q without printing it:\n%s", line, out)
		}
	}
}

func TestTheRelayAcceptsTheSettingsInTheGuide(t *testing.T) {
	guide, err := os.ReadFile("../../../../docs/tor.md")
	if err != nil {
		t.Fatal(err)
	}
	settings := regexp.MustCompile("(HOLDMAIL_ONION_LISTEN|"+proxySetting+")=([^ `\n]+)").FindAllStringSubmatch(string(guide), -1)
	if len(settings) == 0 {
		t.Fatal("the guide has no settings")
	}
	for _, s := range settings {
		if err := config.CheckEntered(s[1], s[2]); err != nil {
			t.Error(err)
		}
	}
}

func TestTheNameIsStoredWithTheProxyThatIsTested(t *testing.T) {
	port, stored, flag := porttest.ClosedPort(t), porttest.Closed(t), porttest.Closed(t)
	for _, tt := range []struct{ name, torrc, stored, flag, want string }{
		{name: "Tor's port", torrc: "SocksPort auto\nSocksPort " + port + "\n", want: "127.0.0.1:" + port},
		{name: "no port", torrc: "SocksPort 0\n", want: "127.0.0.1:9050"},
		{name: "an empty setting", torrc: "SocksPort " + port + "\n", stored: proxySetting + "=\n", want: "127.0.0.1:" + port},
		{name: "a stored port", torrc: "SocksPort " + port + "\n", stored: proxySetting + "=" + stored + "\n", want: stored},
		{name: "the flag", torrc: "SocksPort " + port + "\n", stored: proxySetting + "=" + stored + "\n", flag: flag, want: flag},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newMachine(t, tt.torrc)
			m.write("relay.env", m.read("relay.env")+tt.stored)
			m.fakeKey("keys", givenOut)
			out := m.run(Setup{Write: true, ServiceDir: "@/keys", Socks: tt.flag})
			if m.setting(nameSetting) != givenOut || m.setting(proxySetting) != tt.want {
				t.Errorf("the settings are\n%swant the name and the proxy %s\n%s", m.read("relay.env"), tt.want, out)
			}
			if tt.want != localtor.DefaultSocks && !strings.Contains(out, "no program listens at "+tt.want+",") { // this machine may run a Tor
				t.Errorf("%s is not tested:\n%s", tt.want, out)
			}
		})
	}
}

func TestALostKeyDoesNotEndTheAddress(t *testing.T) {
	m := newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\n\n"+oldBlock)
	m.write("relay.env", m.read("relay.env")+nameSetting+"="+givenOut+"\n")
	settings, name := m.read("relay.env"), m.createKeys("keys")
	for _, s := range []Setup{{Write: true}, {Test: true}, {}} {
		out := m.run(s)
		for _, want := range []string{"config set " + nameSetting + "=" + name, "age -d"} {
			if !strings.Contains(out, want) || strings.Contains(out, "http://"+name) || m.read("relay.env") != settings {
				t.Errorf("%+v: want %q, and the old address:\n%s\n%s", s, want, out, m.read("relay.env"))
			}
		}
	}

	m.write("relay.env", strings.Replace(settings, givenOut, name, 1))
	if out := m.run(Setup{Write: true}); !strings.Contains(out, "endpoint  http://"+name) {
		t.Errorf("the new name is not taken after the owner has set it:\n%s", out)
	}
	torrc := m.read("torrc")
	if out := m.run(Setup{Write: true, ServiceDir: "@/other"}); !strings.Contains(out, "is in @/keys, not in @/other") || m.read("torrc") != torrc {
		t.Errorf("another folder has replaced the one with the key:\n%s", out)
	}
	if err := os.Remove(m.expand("@/keys/" + secretKey)); err != nil {
		t.Fatal(err)
	}
	if out := m.run(Setup{Write: true}); !strings.Contains(out, "age -d") || strings.Contains(out, "waiting for Tor") {
		t.Errorf("Tor is told to load a folder without its secret key:\n%s", out)
	}
}

func TestTorIsNotToldToLoadADamagedKey(t *testing.T) {
	m := newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\n\n"+oldBlock)
	name := m.createKeys("keys")
	key, settings := m.read("keys/"+secretKey), m.read("relay.env")
	for _, damaged := range []string{"", key[:32], strings.Repeat("\x00", 96)} {
		for given, want := range map[string]string{name: "age -d", "": secretKey} {
			m.write("keys/"+secretKey, damaged)
			m.write("relay.env", settings+nameSetting+"="+given+"\n")
			if out := m.run(Setup{Write: true}); !strings.Contains(out, want) || strings.Contains(out, "waiting for Tor") {
				t.Errorf("with the key %q and the name %q, want a refusal with %q:\n%s", damaged, given, want, out)
			}
		}
	}
}

func TestALostKeyIsExplainedBeforeTorHasCreatedAnother(t *testing.T) {
	m := newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\n\n"+oldBlock)
	m.write("relay.env", m.read("relay.env")+nameSetting+"="+givenOut+"\n")
	if out := m.run(Setup{Write: true}); !strings.Contains(out, "age -d") || !strings.Contains(out, "config set "+nameSetting) {
		t.Errorf("want both remedies:\n%s", out)
	}
}

func TestTorJudgesTheFolderOfTheKey(t *testing.T) {
	m := newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\n")
	if out := m.run(Setup{Write: true, ServiceDir: "@/missing/keys"}); m.services() != "" || !strings.Contains(out, "cannot create") {
		t.Errorf("Tor is given a folder that it cannot create:\n%s", out)
	}
	if out := m.run(Setup{Write: true, ServiceDir: "@/data/keys"}); !strings.Contains(m.services(), "@/data/keys") {
		t.Errorf("a folder in the data folder, which Tor creates first, is refused:\n%s", out)
	}

	m = newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\n\n"+oldBlock+"HiddenServiceDirGroupReadable 1\n")
	m.fakeKey("keys", givenOut)
	if err := os.Chmod(m.expand("@/keys"), 0o750); err != nil {
		t.Fatal(err)
	}
	if out := m.run(Setup{Write: true}); m.setting(nameSetting) != givenOut || strings.Contains(out, "chmod") {
		t.Errorf("a mode that Tor accepts is refused:\n%s", out)
	}
}

func TestTheAddressOfAnotherProgramIsNotTaken(t *testing.T) {
	program := porttest.Listen(t)
	defer program.Close()
	m := newMachine(t, "SocksPort "+porttest.ClosedPort(t)+"\nHiddenServiceDir @/keys\nHiddenServicePort 80 "+program.Addr().String()+"\n")
	m.fakeKey("keys", givenOut)
	if out := m.run(Setup{Write: true, ServiceDir: "@/keys"}); m.setting(nameSetting) != "" {
		t.Errorf("the relay has taken the name of another program:\n%s", out)
	}

	// With the relay's name, that program is a proxy in front of it, or the relay itself, which a restore has stopped.
	m.write("relay.env", m.read("relay.env")+nameSetting+"="+givenOut+"\n")
	site := m.site()
	connect := func() error { _, err := site.Connect(m.Context()); return err }
	if out, err := m.printed(connect); err != nil {
		t.Errorf("a proxy is refused:\n%s", out)
	}
	program.Close()
	if out, err := m.printed(connect); err == nil {
		t.Errorf("a port without a program is accepted:\n%s", out)
	}
	site.relay.Port = uint16(program.Addr().(*net.TCPAddr).Port)
	if out, err := m.printed(connect); err != nil {
		t.Errorf("the port of the stopped relay is refused:\n%s", out)
	}
}

func TestThePurgeGuessesNoKeyAndNamesAServiceThatStays(t *testing.T) {
	m := newMachine(t, beginLine+shop+strings.ReplaceAll(ownLines, "@/keys", "@/other")+endLine)
	m.fakeKey("shop", givenOut)
	before := m.read("torrc")
	if out, err := m.printed(m.purge); err == nil || m.read("torrc") != before || m.read("shop/hostname") == "" {
		t.Errorf("want a refusal that keeps both services of the block:\n%s", out)
	}

	m = newMachine(t, "%include @/included\n")
	m.write("included", ownLines)
	m.fakeKey("keys", givenOut)
	if out, _ := m.printed(m.purge); !strings.Contains(out, "still has a service in @/keys") {
		t.Errorf("the service in an included file is not named:\n%s", out)
	}
}

func TestThePurgeFindsAFolderThatTorPrintsWithEscapes(t *testing.T) {
	m := newMachine(t, shop+strings.Replace(oldBlock, "@/keys", "@/schlüssel", 1))
	m.fakeKey("schlüssel", givenOut)
	m.wantPurged(shop, false)
}

func TestTheTestCallsTheAddressThatWasGivenOut(t *testing.T) {
	m := newMachine(t, oldBlock)
	m.write("relay.env", m.read("relay.env")+nameSetting+"="+givenOut+"\n")
	m.createKeys("keys")
	relay, err := net.Listen("unix", m.expand("@/onion.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	requests := make(chan string)
	go func() {
		all := ""
		for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
			_, _ = conn.Write([]byte{5, 0, 5, 4, 0, 1, 0, 0, 0, 0, 0, 0}) // no login, and then "host unreachable"
			text, _ := io.ReadAll(conn)
			all += string(text)
			conn.Close()
		}
		requests <- all
	}()
	out := m.run(Setup{Test: true, Socks: proxy.Addr().String()})
	proxy.Close()
	if got := <-requests; !strings.Contains(got, givenOut) {
		t.Errorf("the proxy was asked for %q, want %s\n%s", got, givenOut, out)
	}
}

func TestDoctorSaysWhatTorHasConfirmed(t *testing.T) {
	socks := porttest.ClosedPort(t)
	const hides, unsaved = "the relay hides its IP address", "onion-key-unsaved"
	for _, tt := range []struct {
		name, torrc, key string
		wrong            string // the kinds of the problems from Tor
		hidden, remote   bool
	}{
		{name: "all is well", torrc: "SocksPort " + socks + "\n" + oldBlock, key: givenOut, hidden: true},
		{name: "a test network", torrc: "SocksPort " + socks + "\nTestingTorNetwork 1\nDirAuthority a orport=1 v3ident=" + strings.Repeat("1", 40) + " 127.0.0.1:1 " + strings.Repeat("1", 40) + "\n" + oldBlock, key: givenOut, hidden: true},
		{name: "single-hop mode", torrc: singleHop + oldBlock, key: givenOut, wrong: kindSingleHop + kindSocks},
		{name: "another port", torrc: "SocksPort 2\n" + oldBlock, key: givenOut, wrong: kindSocks, hidden: true},
		{name: "the block is gone", torrc: "SocksPort " + socks + "\n", key: givenOut, wrong: kindNotServed},
		{name: "another target", torrc: "SocksPort " + socks + "\n" + strings.Replace(oldBlock, "onion.sock", "old.sock", 1), key: givenOut, wrong: kindNotServed, hidden: true},
		{name: "a mistake", torrc: "NoSuchOption 1\n" + oldBlock, key: givenOut, wrong: kindRejected},
		{name: "the key is gone", torrc: "SocksPort " + socks + "\n" + oldBlock, wrong: kindKeyLost},
		{name: "Tor runs elsewhere", torrc: singleHop + shop, remote: true},
		{name: "the block is another relay's", torrc: strings.Replace(oldBlock, "onion.sock", "other.sock", 1), remote: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newMachine(t, tt.torrc)
			m.write("relay.env", nameSetting+"="+givenOut+"\n"+proxySetting+"=127.0.0.1:"+socks+"\n")
			if tt.key != "" {
				m.fakeKey("keys", tt.key)
			}
			relay := relaydoctor.Check(status.Snapshot{Tor: &status.Tor{Name: givenOut, HidesIP: true}, UnsavedOnion: givenOut})
			site := m.site()
			site.meansToHide = true
			found, wrong := site.complete(slices.Clone(relay)), ""
			for _, f := range found {
				if f.Wrong() && !slices.ContainsFunc(relay, func(own doctor.Finding) bool { return own.Kind == f.Kind }) {
					wrong += f.Kind
				}
			}
			if wrong != tt.wrong || strings.Contains(fmt.Sprint(found), hides) != tt.hidden {
				t.Errorf("the problems are %q; want %q, and %q: %t\n%v", wrong, tt.wrong, hides, tt.hidden, found)
			}
			left := slices.ContainsFunc(doctor.Dismiss(found).Apply(found), func(f doctor.Finding) bool { return f.Kind == unsaved && f.Wrong() })
			if left == tt.remote {
				t.Errorf("the key that is in no backup is a problem after a dismissal: %t, want %t", left, !left)
			}
			if _, err := os.Stat(m.expand("@/data")); err == nil || m.read("torrc") != offline+tt.torrc {
				t.Error("asking Tor has changed its files")
			}
		})
	}
}

// It needs root, as the tests with a Tor network do.
func TestTorIsAskedAsTheOwnerOfItsFolders(t *testing.T) {
	m := newMachine(t, oldBlock)
	m.fakeKey("keys", givenOut)
	nobody, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("sh", "-ec", `chmod 755 "$0" "$0/.."; chown -R nobody "$0/keys"`, m.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if site := m.site(); site.unknown != nil || site.owner().Name != nobody.Username {
		t.Errorf("Tor says %v, and its user is %q; want a configuration for nobody", site.unknown, site.owner().Name)
	}
	m.wantPurged("", false)
}
