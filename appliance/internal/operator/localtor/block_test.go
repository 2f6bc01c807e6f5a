package localtor

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
)

const (
	begin = "# holdmail: begin. \"holdmail tor --write\" writes all down to the end mark.\n"
	own   = "HiddenServiceDir /keys\nHiddenServicePort 80 unix:/onion.sock\n"
	end   = "# holdmail: end\n"
	block = begin + own + end
	shop  = "# shop\nHiddenServiceDir /shop\nHiddenServicePort 80\n"
	ssh   = "HiddenServicePort 22 127.0.0.1:22\n"
)

func TestTheBlockIsPartedFromItsNeighboursAndLosesNoLine(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		removed, moved   []string
	}{
		{name: "an empty file", want: block + "\n"},
		{name: "a neighbour without a line feed", text: strings.TrimSpace(shop), want: shop + "\n" + block + "\n"},
		{name: "an earlier release's block between neighbours", text: shop + block + shop, want: shop + "\n" + block + "\n" + shop},
		{name: "an earlier release's block at the end", text: "\n" + block, want: "\n" + block},
		{name: "lines of the service below the block", text: block + "# ssh\n" + ssh + shop, want: block + "# ssh\n" + ssh + "\n" + shop},
		{name: "a port in the block", text: begin + own + ssh + end, want: block + ssh, moved: []string{strings.TrimSpace(ssh)}},
		{
			name: "a port of the service above", text: shop + begin + ssh + own + end, want: shop + ssh + "\n" + block,
			moved: []string{strings.TrimSpace(ssh)},
		},
		{
			name: "another service in the block", text: begin + own + shop + end, want: block + "\n" + shop,
			moved: []string{"# shop", "HiddenServiceDir /shop", "HiddenServicePort 80"},
		},
		{
			name: "a continued line", text: begin + own + "HiddenServicePort \\\n 22\n" + end + shop, want: block + "HiddenServicePort \\\n 22\n\n" + shop,
			moved: []string{`HiddenServicePort \`, "22"},
		},
		{
			name: "edited and outdated lines", text: begin + "HiddenServiceDir /keys\nhiddenserviceport 80 8080 # mine\nClientUseIPv4 0\n" + end, want: block,
			removed: []string{"hiddenserviceport 80 8080 # mine", "ClientUseIPv4 0"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			service := torrc.Service{Dir: "/keys", Target: "/onion.sock"}
			got, err := WithBlock(tt.text, service)
			if err != nil || got.Text != tt.want || !slices.Equal(got.Removed, tt.removed) || !slices.Equal(got.Moved, tt.moved) {
				t.Fatalf("WithBlock = %q, %v; want %q", got, err, Edit{tt.want, tt.removed, tt.moved})
			}
			if again, err := WithBlock(got.Text, service); err != nil || again.Text != got.Text || len(again.Removed)+len(again.Moved) > 0 {
				t.Errorf("a second call = %q, %v; want no change", again, err)
			}
			if dir := BlockDir(got.Text); dir != "/keys" {
				t.Errorf("BlockDir = %q, want /keys", dir)
			}
		})
	}
}

func TestOnlyPortsThatARelayCanUseCount(t *testing.T) {
	for dump, want := range map[string][]string{
		"":                                    {DefaultSocks},
		"SocksPort 0":                         nil,
		"SocksPort auto\nSocksPort unix:/run": nil,
		"SocksPort 0.0.0.0:1\nSocksPort [::]:2 IsolateDestAddr":                 {"127.0.0.1:1", "[::1]:2"},
		"SocksPort 1 OnionTrafficOnly\nSocksPort 2 NoOnionTraffic\nSocksPort 3": {"127.0.0.1:3", "127.0.0.1:1"},
	} {
		if got := parse(dump).Socks; !slices.Equal(got, want) {
			t.Errorf("the ports of %q are %q, want %q", dump, got, want)
		}
	}
}

func TestAServiceHasTheTargetsOfItsPort80(t *testing.T) {
	got := parse("HiddenServiceDir \"/a#b\"\nHiddenServicePort 80\nHiddenServicePort 8080 1\nHiddenServicePort 80  4237\n" +
		"HiddenServiceDir /c/\nHiddenServicePort 80 unix:\"/a b\"\nHiddenServicePort 80 10.0.0.2\nHiddenServiceExportCircuitID haproxy\n").Services
	want := []Service{{"/a#b", []string{"127.0.0.1:80", "127.0.0.1:4237"}, false, ""}, {"/c", []string{"/a b", "10.0.0.2:80"}, true, ""}}
	for i := range got {
		got[i].options = ""
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the services are %v, want %v", got, want)
	}
}

func TestFoldersAreFoundInIncludedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("torrc.d", 0o700); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		"torrc":           "HiddenServiceDir /a\n%include torrc.d/\n%include \"*.conf\"\n",
		"torrc.d/b":       "HiddenServiceDir /b\n%include torrc\n",
		"torrc.d/.hidden": "HiddenServiceDir /hidden\n",
		"c.conf":          "HiddenServiceDir /c\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := (Tor{"torrc"}).NamedDirs(), []string{"/a", "/b", "/c"}; !slices.Equal(got, want) {
		t.Errorf("NamedDirs = %q, want %q", got, want)
	}
}

func TestAPurgeTakesOnlyTheRelaysLines(t *testing.T) {
	const ipv6 = "ClientUseIPv4 0\nClientUseIPv6 1\n"
	for text, want := range map[string]string{
		block + "\n":                                  "",
		shop + "\n" + block + "\n":                    shop,
		shop + "\n" + block + "\n" + shop:             shop + "\n" + shop,
		begin + own + ipv6 + end + ipv6:               ipv6,
		begin + own + ipv6:                            ipv6,
		block + "HiddenServiceStatistics 0\n":         "HiddenServiceStatistics 0\n",
		"+hiddenservicedir \"/keys/\" # mine\n" + ssh: "",
		"HiddenServiceDir /keys2":                     "HiddenServiceDir /keys2",
	} {
		if got := WithoutService(text, "/keys", false).Text; got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestTheRelaysServiceIsToldFromOthersInTheBlock(t *testing.T) {
	const circuits = "HiddenServiceExportCircuitID haproxy\n"
	for _, tt := range []struct{ lines, written, purged string }{
		{"", "", "/tor/holdmail"},
		{own, "/keys", "/keys"},
		{shop + circuits + "HiddenServiceDir /tor/holdmail\n", "/tor/holdmail", "/tor/holdmail"},
		{shop + own + circuits, "/keys", ""},
		{"HiddenServiceDir /ssh\n" + ssh + own, "/keys", ""},
		{"HiddenServiceDir \"/my shop\"\n", "/my shop", "/tor/holdmail"},
		{"HiddenServiceDir /\n", "/", "/tor/holdmail"},
	} {
		text := shop + begin + tt.lines + end
		if written, purged := BlockDir(text), DirToPurge(text, "/tor/holdmail"); written != tt.written || purged != tt.purged {
			t.Errorf("%q: BlockDir = %q, DirToPurge = %q; want %q and %q", tt.lines, written, purged, tt.written, tt.purged)
		}
	}
}

// An owner may copy the block with its marks, as the pattern for another service.
func TestAPurgeLooksAtEveryBlock(t *testing.T) {
	for text, want := range map[string]string{
		begin + shop + end + begin + "HiddenServiceDir /tor/holdmail\n" + end: "/tor/holdmail",
		begin + shop + end + block:       "",
		begin + shop + end + begin + own: "",
		end + block + shop:               "/keys",
		begin + shop:                     "/tor/holdmail",
	} {
		if got := DirToPurge(text, "/tor/holdmail"); got != want {
			t.Errorf("%q: DirToPurge = %q, want %q", text, got, want)
		}
	}
}
