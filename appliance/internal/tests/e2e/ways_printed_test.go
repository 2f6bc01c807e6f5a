package e2e

import (
	"cmp"
	"net/http"
	"os/exec"
	"strings"
	"testing"
)

func TestHookNewPrintsTheURLForTheSender(t *testing.T) {
	t.Parallel()
	const public, unheard = "https://mail.example.org", "answers 404 until"
	for _, tt := range []struct {
		name, publicURL string
		flags           []string
		want, warning   string // want is "" for the URL that pull calls
	}{
		{"a public URL", public + "/didcomm", nil, public, ""},
		{"a URL that the user names", public, []string{"--relay", "http://pi.lan"}, "http://pi.lan", "only your own network can reach"},
		{"a private URL", "http://pi.lan:4236", nil, "", "only this machine can reach"},
		{"no URL", "", nil, "", "only this machine can reach"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h := pairedHome(t, nil, "HOLDMAIL_PUBLIC_URL="+tt.publicURL)
			h.relay.start(t)
			h.run(t, "pair", "--relay", h.relay.URL)
			url, stderr, code := outcomeOf(t, h.holdmail(binary, append([]string{"hook", "new", "github"}, tt.flags...)...))
			if code != 0 || !strings.HasPrefix(url, cmp.Or(tt.want, h.relay.URL)+"/hooks/") || !strings.Contains(stderr, unheard) ||
				!strings.Contains(stderr, tt.warning) || strings.Contains(stderr, "can reach") != (tt.warning != "") {
				t.Errorf("hook new exits with %d, want a URL at %q and the warning %q:\n%s%s", code, tt.want, tt.warning, url, stderr)
			}
			if listed, _, _ := outcomeOf(t, h.holdmail(binary, append([]string{"hook", "list"}, tt.flags...)...)); listed != "github "+url {
				t.Errorf("hook list prints %q, want %q", listed, url)
			}
		})
	}
}

func TestATypedRelayIsPrintedEvenIfPullCallsIt(t *testing.T) {
	t.Parallel()
	const public = "https://mail.example.org"
	h := pairedHome(t, nil, "HOLDMAIL_PUBLIC_URL="+public)
	h.relay.start(t)
	h.run(t, "pair", "--relay", h.relay.URL)
	variable := []string{"HOLDMAIL_PULL_RELAY=" + h.relay.URL}
	for _, tt := range []struct {
		want      string
		args, env []string
	}{
		{h.relay.URL, []string{"new", "door", "--relay", h.relay.URL}, nil},
		{"door " + h.relay.URL, []string{"list", "--relay=" + h.relay.URL}, nil},
		{"door " + h.relay.URL, []string{"list", "--relay", h.relay.URL}, variable},
		{"door " + public, []string{"list"}, variable},
		{"door " + public, []string{"list"}, nil},
	} {
		command := h.holdmail(binary, append([]string{"hook"}, tt.args...)...)
		command.Env = append(command.Env, tt.env...)
		if got, stderr, _ := outcomeOf(t, command); !strings.HasPrefix(got, tt.want+"/hooks/") {
			t.Errorf("with %v, hook %v prints %q, want %s\n%s", tt.env, tt.args, got, tt.want, stderr)
		}
	}
}

func TestTheHeaderThatNamesTheSenderStaysAtTheRelay(t *testing.T) {
	t.Parallel()
	h, receiver := pairedHome(t, nil, "HOLDMAIL_FORWARDING_HEADER=X-Visitor"), startProgram(t)
	h.relay.start(t)
	h.command = func() *exec.Cmd { return h.holdmail(binary, "pull", "--relay", h.relay.URL) }
	h.start(t, h.addHook(t, "first", "--to", receiver.URL+"/first"))
	url, stderr, _ := outcomeOf(t, h.holdmail(binary, "hook", "new", "second", "--to", receiver.URL+"/second"))
	if strings.Contains(stderr, "answers 404") {
		t.Errorf("beside a running pull, hook new says: %s", stderr)
	}
	h.deliver(t, strings.TrimPrefix(strings.TrimSpace(url), h.relay.URL), "{}", "X-Visitor", "11.22.33.44", "X-Event", "push")
	if got := receiver.await(t, "/second", http.StatusOK, 1)[0].Header; got.Get("X-Visitor") != "" || got.Get("X-Event") != "push" {
		t.Errorf("the program gets the headers %v, want X-Event and no X-Visitor", got)
	}
}

func TestNoIdentityIsMadeWithTheWrongScheme(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t), newPenPal(t)
	ann.fails(t, 1, "but at "+r.URL+": give that URL", "identity", "new", "--relay", strings.Replace(r.URL, "http:", "https:", 1))
	ann.must(t, "identity", "new", "--relay", r.URL) // which an identity would prevent
}
