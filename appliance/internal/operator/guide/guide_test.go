package guide

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

const (
	friend = "did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK"
	longer = "config set HOLDMAIL_OWNER_TTL=90d"
	room   = "config set ARCHON_DIDCOMM_MAX_TOTAL_BYTES=2048mb ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=1024mb " +
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=384mb ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=256mb"
	roomWithTor = room + " HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES=384mb"
	larger      = "config set ARCHON_DIDCOMM_UPLOAD_LIMIT=20mb HOLDMAIL_MEMORY_BUDGET=96mb"
	// everything answers each question of a new relay. /proc stands for another disk.
	everything = "1|y|y||" + friend + "|||y|y|ann|/proc/backups||https://ntfy.example/secret||https://ping.example/secret"
)

func TestAnswersBecomeCommands(t *testing.T) {
	const onion, lan = "http://" + onionName + "/didcomm", "http://192.168.1.5:4236"
	for _, tt := range []struct {
		name     string
		settings []string
		identity string // the relay in the user's DID
		failures []string
		answers  string
		want     []string // before the tests
		says     []string
	}{
		{name: "Enter skips everything", answers: "||||", says: []string{lan + "/didcomm", "only your own network"}},
		{
			name: "a new user gets an address, an identity and a closed relay, in this order", answers: everything,
			want: []string{
				"tor --write", "identity new --relay " + onion, "setup --close ME", "mailbox allow " + friend,
				longer, roomWithTor, larger, "mailbox allow ME --name ann", "setup --backups /proc/backups",
				"setup --alerts https://ntfy.example/secret", "mailbox allow ME --notify https://ntfy.example/secret",
				"config set HOLDMAIL_HEARTBEAT_URL=https://ping.example/secret",
			},
			says: []string{"Save the recovery key", "--relay " + onion + "\n", "    ME\n"},
		},
		{
			name: "the identity of the README is replaced, and its mail is named", identity: "http://localhost:4236/didcomm", answers: "4||y|y|||n|n|||",
			want: []string{"config set HOLDMAIL_PUBLIC_URL=" + lan, "identity new --relay " + lan + "/didcomm --replace", "setup --close ME"},
			says: []string{"holdmail read --relay " + lan + "/didcomm --identity identity-old-1.json", "Mail that is already waiting stays"},
		},
		{
			name: "an identity that friends know stays on the list", settings: []string{"HOLDMAIL_PUBLIC_URL=" + lan}, identity: lan + "/didcomm", answers: "1|y|y||||n|n||||",
			want: []string{"tor --write", "identity new --relay " + onion + " --replace", "setup --close ME,OLD"},
		},
		{
			name: "a domain", answers: "2|mail..example|HTTPS://Mail.example.org/|y|n||||",
			want: []string{"setup --https mail.example.org --accept-terms"}, says: []string{"    https://mail.example.org/didcomm\n"},
		},
		{name: "the terms are not accepted by Enter", answers: "2|mail.example.org|||||"},
		{
			name: "a domain needs an open port", settings: []string{"ARCHON_BIND_ADDRESS=127.0.0.1"}, answers: "2|mail.example.org|y|y|n||||",
			want: []string{"config set ARCHON_BIND_ADDRESS=0.0.0.0", "setup --https mail.example.org --accept-terms"},
		},
		{
			name: "a proxy on this machine must accept photos too", answers: "3|mail.example.org|https://mail.example.org||n|y|" + friend + "||n|y|y|||",
			want: []string{
				"config set HOLDMAIL_PUBLIC_URL=https://mail.example.org HOLDMAIL_TRUSTED_PROXIES=127.0.0.1,::1 ARCHON_BIND_ADDRESS=127.0.0.1",
				"setup --close " + friend, room, larger,
			},
			says: []string{"begins with https://"},
		},
		{
			name: "a proxy elsewhere", answers: "3|https://mail.example.org|router|192.168.1.2|n||||",
			want: []string{"config set HOLDMAIL_PUBLIC_URL=https://mail.example.org HOLDMAIL_TRUSTED_PROXIES=192.168.1.2"},
		},
		{
			name: "a proxy in a container", answers: "3|https://mail.example.org|172.16.0.0/12|n||||",
			want: []string{"config set HOLDMAIL_PUBLIC_URL=https://mail.example.org HOLDMAIL_TRUSTED_PROXIES=172.16.0.0/12"},
		},
		{name: "Enter does not give an address up", settings: []string{"HOLDMAIL_PUBLIC_URL=" + lan}, answers: "3|https://mail.example.org||||||", says: []string{"contain " + lan + "/didcomm may stop"}},
		{
			name: "a yes gives an address up", settings: []string{"HOLDMAIL_PUBLIC_URL=https://mail.example.org"}, answers: "4||y|||||",
			want: []string{"config set HOLDMAIL_PUBLIC_URL=" + lan},
		},
		{
			name: "an earlier domain is tested, and its identity stays", identity: "https://old.example/didcomm", answers: "|||||",
			settings: []string{"HOLDMAIL_ACME_DOMAIN=new.example,old.example", "HOLDMAIL_ACME_ACCEPT_TERMS=yes"}, says: []string{"Your DID, to which friends write"},
		},
		{name: "a network with IPv6", answers: "4|[fd00::5]|||||", want: []string{"config set HOLDMAIL_PUBLIC_URL=http://[fd00::5]:4236"}},
		{
			name: "trusted proxies stay", settings: []string{"HOLDMAIL_TRUSTED_PROXIES=10.0.0.1"}, answers: "3|https://mail.example.org||n||||",
			want: []string{"config set HOLDMAIL_PUBLIC_URL=https://mail.example.org"},
		},
		{
			name: "a port with HTTPS is not offered as plain HTTP", settings: []string{"HOLDMAIL_ACME_DOMAIN=mail.example.org", "HOLDMAIL_ACME_ACCEPT_TERMS=yes"},
			answers: "4||||||", says: []string{"speaks only HTTPS"},
		},
		{name: "a relay without owners stays open", answers: "|y||||", says: []string{"stays open"}},
		{
			name:    "bad answers are asked again",
			answers: "5|\x1b[A|4|example.org|pi.local:80|pi.local|maybe|n|perhaps|y|*|--file=x|did:key:z6Mk|a,b||backups||ntfy.sh/x||",
			want:    []string{"config set HOLDMAIL_PUBLIC_URL=http://pi.local:4236"},
			says:    []string{"answer 1, 2, 3 or 4", "control character", "want a private address", "answer y or n, or r to recover", "answer y or n", "one owner at a time", "hyphen", "begins with /"},
		},
		{name: "a failed step is tried again", failures: []string{"tor"}, answers: "1|y|1|n||||", want: []string{"tor --write", "tor --write"}, says: []string{onion}},
		{name: "a failed step is skipped", failures: []string{"tor"}, answers: "1|||||", want: []string{"tor --write"}},
		{
			name: "an unknown contact costs one answer", failures: []string{"setup --close"}, answers: "|y|Aunt Mai|Aunt May||n|||",
			want: []string{"setup --close Aunt Mai", "setup --close Aunt May"},
		},
		{name: "backups on the system disk need a yes", answers: "||/no-disk/a||/no-disk/b|y|||", want: []string{"setup --backups /no-disk/b --same-disk"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, tt.settings...)
			f.failures = tt.failures
			if tt.identity != "" {
				f.createIdentity(tt.identity)
			}
			in := &lineByLine{typed(tt.answers)}
			if err := f.converse(t.Context(), in); err != nil || in.Len() > 0 {
				t.Errorf("got %v with %d bytes of answers left, want neither", err, in.Len())
			}
			if s, _ := f.State(t.Context()); s.PublicURL != "" {
				tt.want = append(tt.want, "selftest --largest "+s.Endpoint())
				for _, endpoint := range s.FurtherEndpoints() {
					tt.want = append(tt.want, "selftest --largest "+endpoint)
				}
			}
			got, want := f.short(strings.Join(f.ran, "\n")), strings.Join(append(tt.want, "doctor"), "\n")
			if got != want {
				t.Errorf("got the commands\n%s\nwant\n%s", got, want)
			}
			out := f.short(f.out.String())
			for _, want := range tt.says {
				if !strings.Contains(out, want) {
					t.Errorf("the output lacks %q", want)
				}
			}
			if t.Failed() {
				t.Log(out)
			}
		})
	}
}

// lineByLine gives out no more than is asked for, as a terminal does.
type lineByLine struct{ *strings.Reader }

func (r *lineByLine) Read(p []byte) (int, error) { return r.Reader.Read(p[:1]) }

func TestASecondRunKeepsWhatIsSet(t *testing.T) {
	f := newFake(t)
	if err := f.converse(t.Context(), typed(everything)); err != nil {
		t.Fatal(err)
	}
	if err := f.converse(t.Context(), typed("||||")); err != nil || !slices.Equal(f.ran, []string{"doctor"}) {
		t.Errorf("got %v and the commands %q, want only doctor", err, f.ran)
	}
	if out := f.out.String(); strings.Contains(out, ".example/secret") || !strings.Contains(out, "go to /proc/backups") {
		t.Errorf("want the folder of the backups, and no secret URL:\n%s", out)
	}
}

func TestAnInterruptLeaves(t *testing.T) {
	t.Run("during a command", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		f := newFake(t)
		f.before = func(command) { cancel() }
		if err := f.converse(ctx, typed(everything)); !errors.Is(err, errLeft) || len(f.ran) != 1 {
			t.Errorf("got %v and the commands %q, want errLeft after the first", err, f.ran)
		}
	})
	t.Run("at a question", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		in, keyboard := io.Pipe()
		defer keyboard.Close()
		go func() {
			defer cancel()
			io.WriteString(keyboard, "1") // returns once the dialogue waits for the rest of the line
		}()
		f := newFake(t)
		if err := f.converse(ctx, in); !errors.Is(err, errLeft) || f.ran != nil {
			t.Errorf("got %v and the commands %q, want errLeft and none", err, f.ran)
		}
	})
}

func TestAProblemThatDoctorFindsIsAnError(t *testing.T) {
	f := newFake(t)
	f.failures = []string{"doctor"}
	if err := f.converse(t.Context(), typed("||||")); err == nil || !strings.Contains(err.Error(), "doctor") {
		t.Errorf("got %v, want an error that names doctor", err)
	}
}
