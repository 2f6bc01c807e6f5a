// Only a relay has a Unix socket or a service, and it runs on Linux.

package relaydoctor_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestAddressCallsASocketThatDemandsTheProxyProtocol(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	accept(t, l, func(conn net.Conn) {
		r := bufio.NewReader(conn)
		if line, _ := r.ReadString('\n'); strings.HasPrefix(line, "PROXY ") {
			if request, err := http.ReadRequest(r); err == nil {
				fmt.Fprintf(conn, "HTTP/1.0 200 OK\r\n\r\n"+`{"check":%q,"self":true}`, request.FormValue("check"))
			}
		}
	})
	s := at("")
	s.Addresses = []status.Address{{Kind: status.UnixSocket, URL: path}}
	if got := relaydoctor.Address(t.Context(), s); verdicts(got) != "ok" {
		t.Errorf("got %+v, want ok", got)
	}
}

func TestStoppedSaysWhatKeepsTheRelayFromStarting(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	used := l.Addr().String()
	defer l.Close()
	for _, tt := range []struct {
		name  string
		relay relaydoctor.StoppedRelay
		want  []string
	}{
		{"nothing", relaydoctor.StoppedRelay{Folder: t.TempDir()}, []string{"no relay is running"}},
		{"a wrong setting", relaydoctor.StoppedRelay{Invalid: errors.New("PORT is wrong"), Address: used, Failure: "wrong settings"}, []string{"PORT is wrong", "no relay is running"}},
		{"a missing disk", relaydoctor.StoppedRelay{Folder: "/mnt/missing/mail"}, []string{"/mnt/missing/mail, is missing", "no relay is running"}},
		{"a port in use", relaydoctor.StoppedRelay{Address: used, Failure: "listening"}, []string{"another program uses the relay's address, " + used, "no relay is running"}},
		{"a damaged store", relaydoctor.StoppedRelay{Failure: "opening the store"}, []string{"cannot start: opening the store", "no relay is running"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := doctortest.Wrong(relaydoctor.Stopped(tt.relay))
			if len(got) != len(tt.want) {
				t.Fatalf("findings: %+v, want %q", got, tt.want)
			}
			for i, want := range tt.want {
				if !strings.Contains(got[i].Text, want) {
					t.Errorf("finding %d: %+v, want %q", i, got[i], want)
				}
			}
		})
	}
}
