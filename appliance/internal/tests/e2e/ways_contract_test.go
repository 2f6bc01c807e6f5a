package e2e

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

// The default limits, in bytes.
const (
	uploadLimit  = 5 << 20
	mailboxLimit = 16 << 20
	webhookLimit = 1 << 20
)

// checkContract checks what holds on every way in. Each check begins with full budgets. What it prepares or
// verifies goes by the inside, so that only the call that it tests takes the way.
func checkContract(t *testing.T, e *entrance) {
	run := func(name string, check func(*testing.T, *entrance)) {
		t.Run(name, func(sub *testing.T) {
			e.restart(sub, t)
			check(sub, e)
		})
	}
	for _, form := range bodyForms() {
		run("the limit "+form.name, form.checkLimit)
	}
	run("the client has a share of its own", checkOwnShare)
	run("deposit", checkDepositCommand)
	run("send and read", checkSendAndRead)
	run("selftest", checkSelftest)
	run("a full mailbox", checkFullMailbox)
	run("2000 ids", checkRemoval)
	run("a waiting fetch", checkWaitingFetch)
	run("a webhook", checkLiveWebhook)
	run("OpenPayload", checkPayloadChunks)
}

// bodyForm is one way to write the body of a deposit.
type bodyForm struct {
	name          string
	chunked, gzip bool
	forged        bool // the request names another client
}

func bodyForms() []bodyForm {
	return []bodyForm{{name: "with a length"}, {name: "in chunks", chunked: true}, {name: "in gzip", gzip: true}}
}

func (f bodyForm) post(t testing.TB, e *entrance, packed []byte) answer {
	t.Helper()
	header := http.Header{"Content-Type": {packedType}}
	if f.forged {
		for _, name := range []string{"X-Forwarded-For", "X-Real-Ip", "Cf-Connecting-Ip"} {
			header.Set(name, "11.22.99.99")
		}
		header.Set("Forwarded", "for=11.22.99.99")
	}
	if f.gzip {
		var compressed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&compressed, gzip.HuffmanOnly) // it stays large
		w.Write(packed)
		w.Close()
		packed = compressed.Bytes()
		header.Set("Content-Encoding", "gzip")
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, e.outside.URL+"/api/v1/messages", bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = header
	if f.chunked {
		req.ContentLength = -1
	}
	res, err := e.outside.client.Transport.RoundTrip(req)
	if err != nil {
		t.Fatalf("%d bytes: %v\n%s", len(packed), err, e.inside.log)
	}
	if (res.ProtoMajor == 2) != e.http2 {
		t.Errorf("the answer came by HTTP/%d", res.ProtoMajor)
	}
	return readAnswer(t, res)
}

func (f bodyForm) checkLimit(t *testing.T, e *entrance) {
	ann, bob := newWallet(t), newWallet(t)
	packed := envelope(uploadLimit, f.name, ann)
	at, above, stored := http.StatusOK, http.StatusRequestEntityTooLarge, []string{string(packed)}
	if f.chunked && e.chunksGet != 0 {
		at, above, stored = e.chunksGet, e.chunksGet, nil
	}
	if a := f.post(t, e, packed); a.Status != at {
		t.Errorf("at the limit: %d %s, want %d", a.Status, a.Body, at)
	}
	if a := f.post(t, e, envelope(uploadLimit+1, f.name, bob)); a.Status != above {
		t.Errorf("one byte above the limit: %d %s, want %d", a.Status, a.Body, above)
	}
	wantEnvelopes(t, e.inside, bob, nil)
	wantEnvelopes(t, e.inside, ann, stored)
	e.empty(t, ann)
}

// empty removes the mail of a wallet, which would count towards the client's share of the store.
func (e *entrance) empty(t testing.TB, w wallet) {
	t.Helper()
	mail, err := e.inside.fetch(w)
	for _, m := range mail {
		if err == nil {
			_, err = e.inside.remove(w, m.ID)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// checkOwnShare shows that the other checks have the limits of a public address.
func checkOwnShare(t *testing.T, e *entrance) {
	ann, want := newWallet(t), http.StatusTooManyRequests
	if e.hidesClient {
		want = http.StatusOK
	}
	wantType(t, bodyForm{}.post(t, e, envelope(uploadLimit, "first", ann)), http.StatusOK)
	wantType(t, bodyForm{}.post(t, e, envelope(4<<20, "above the share of a mailbox", ann)), want)
	wantType(t, bodyForm{forged: true}.post(t, e, envelope(4<<20, "in the name of another client", ann)), want)
	e.empty(t, ann)
}

func checkDepositCommand(t *testing.T, e *entrance) {
	ann, u := newWallet(t), e.newUser(t)
	packed := envelope(uploadLimit, "by the command", ann)
	u.run(t, "deposit", e.outside.URL, "--file", u.file(t, packed))
	_, stderr, code := u.try(t, "deposit", e.outside.URL, "--file", u.file(t, envelope(uploadLimit+1, "above", ann)))
	if code != 1 || !strings.Contains(stderr, "413") {
		t.Errorf("one byte above the limit, deposit exits with %d: %s", code, stderr)
	}
	wantEnvelopes(t, e.inside, ann, []string{string(packed)})
	e.empty(t, ann)
}

func checkSendAndRead(t *testing.T, e *entrance) {
	u, photo := e.newUser(t), make([]byte, 2_900_000) // 5.16 MB in an envelope
	rand.Read(photo)
	me := strings.TrimSpace(u.run(t, "identity", "new", "--relay", e.origin))
	u.run(t, "send", me, "look", "--attach", u.file(t, photo), "--retry", "0")
	_, stderr, code := u.try(t, "send", me, "look", "--attach", u.file(t, slices.Concat(photo, photo[:600_000])), "--retry", "0")
	if code != 1 || !strings.Contains(stderr, "too large") {
		t.Errorf("above the limit, send exits with %d: %s", code, stderr)
	}
	u.run(t, "read", "--attachments", u.path("saved"))
	if saved, err := os.ReadFile(u.path("saved/file")); err != nil || !bytes.Equal(saved, photo) {
		t.Errorf("read has saved %d bytes, %v; want the %d that were sent", len(saved), err, len(photo))
	}
}

func checkSelftest(t *testing.T, e *entrance) {
	out := e.newUser(t).run(t, "selftest", "--largest", e.outside.URL)
	if !strings.Contains(out, "ok    post to the endpoint itself") || !strings.Contains(out, "ok    send the largest envelope") {
		t.Errorf("selftest prints:\n%s", out)
	}
}

func checkFullMailbox(t *testing.T, e *entrance) {
	ann, all := newWallet(t), []string{}
	for left := mailboxLimit; left > 0; left -= uploadLimit {
		all = append(all, string(envelope(min(left, uploadLimit), fmt.Sprint(left), ann)))
		if _, err := e.inside.deposit([]byte(all[len(all)-1])); err != nil {
			t.Fatal(err)
		}
	}
	wantRefusal(t, e.inside.post(t, "/api/v1/messages", packedType, string(envelope(500, "one more", ann))), http.StatusTooManyRequests)
	wantEnvelopes(t, e.outside, ann, all)
	paths := strings.Fields(e.userOf(t, ann).run(t, "fetch", e.outside.URL, "--out", t.TempDir()))
	if len(paths) != len(all) {
		t.Fatalf("fetch has saved %q, want %d files", paths, len(all))
	}
	for i, path := range paths {
		if saved, err := os.ReadFile(path); err != nil || string(saved) != all[i] {
			t.Errorf("message %d has %d bytes, %v; want the %d that were deposited", i, len(saved), err, len(all[i]))
		}
	}
	wantEnvelopes(t, e.inside, ann, nil)
}

func checkRemoval(t *testing.T, e *entrance) {
	const count = 2000
	ann, bob := newWallet(t), newWallet(t)
	hers, his := make([]string, count), make([]string, count)
	var deposits errgroup.Group
	deposits.SetLimit(32)
	for i := range count {
		deposits.Go(func() error {
			ids, err := e.inside.deposit(envelope(600, fmt.Sprint(i), ann, bob))
			if err == nil {
				hers[i], his[i] = ids[0], ids[1]
			}
			return err
		})
	}
	if err := deposits.Wait(); err != nil {
		t.Fatal(err)
	}
	if removed, err := e.outside.remove(ann, hers...); removed != count || err != nil {
		t.Errorf("removed %d, %v; want %d", removed, err, count)
	}
	e.userOf(t, bob).run(t, append([]string{"remove", e.outside.URL}, his...)...)
	wantEnvelopes(t, e.inside, ann, nil)
	wantEnvelopes(t, e.inside, bob, nil)
}

func checkWaitingFetch(t *testing.T, e *entrance) {
	ann := newWallet(t)
	proof, packed := ann.proofWith(challenge(t, e.inside), extra{"wait": 60}), envelope(100_000, "awaited", ann)
	var got struct{ Messages []message }
	var fetches errgroup.Group
	fetches.Go(func() error {
		return e.outside.ask(http.MethodPost, "/api/v1/messages/fetch", "application/json", proof, &got)
	})
	if !e.outside.canWait(t, "") { // which takes a second, in which the other fetch arrives
		t.Error("a fetch does not wait")
	}
	if _, err := e.inside.deposit(packed); err != nil {
		t.Error(err)
	}
	if err := fetches.Wait(); err != nil || len(got.Messages) != 1 || got.Messages[0].Message != string(packed) {
		t.Errorf("the fetch has %d messages, %v; want the one that arrived while it waited", len(got.Messages), err)
	}
}

// checkLiveWebhook lets pull take the way too, unless that would send its token across the network in the clear.
func checkLiveWebhook(t *testing.T, e *entrance) {
	program := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%x", sha256.Sum256(body))
	})}
	l := e.listen(t, "127.0.0.1:0")
	go program.Serve(l)
	defer program.Close()
	args := []string{"pull", "--to", "http://" + l.Addr().String(), "--relay", e.outside.URL}
	switch {
	case e.socks != "":
		args = append(args, "--socks", e.socks)
	case e.apart && strings.HasPrefix(e.origin, "http:"):
		args[len(args)-1] = "http://" + e.startLocalProxy(t)
	}
	hook := e.home.addHook(t, "large")
	e.home.command = func() *exec.Cmd {
		cmd := e.home.holdmail(tested, args...)
		cmd.Env = slices.Concat(cmd.Env, e.client, []string{"SSL_CERT_FILE=" + e.ca.File})
		return onMachine(e.onRelay, cmd)
	}
	e.home.spawn(t)
	eventually(t, wayTimeout, func() (bool, string) {
		e.home.alive(t)
		a, err := e.inside.call(http.MethodPost, hook, "text/plain", []byte("ready?"))
		return err == nil && a.Status == http.StatusOK && len(a.Body) > 0, fmt.Sprintf("%d %s, %v\n%s", a.Status, a.Body, err, e.home.log)
	})
	body := make([]byte, webhookLimit+1)
	rand.Read(body)
	want := fmt.Sprintf("%x", sha256.Sum256(body[:webhookLimit]))
	if a := e.outside.post(t, hook, "application/octet-stream", string(body[:webhookLimit])); a.Status != http.StatusOK || string(a.Body) != want {
		t.Errorf("the sender gets %d %q, want the program's answer %q\n%s", a.Status, a.Body, want, e.home.log)
	}
	if a := e.outside.post(t, hook, "application/octet-stream", string(body)); a.Status != http.StatusRequestEntityTooLarge {
		t.Errorf("one byte above the limit: %d %s, want 413", a.Status, a.Body)
	}
}

func checkPayloadChunks(t *testing.T, e *entrance) {
	owner := withCacheAt(t, e.inside)
	set, _ := owner.chunks(2, 2<<20) // the largest
	e.outside.mustRelay(t, "staged", set[0])
	e.outside.mustRelay(t, "chunk_set_delivered", set[1])
	owner.cache(e.outside).want(t, set...)
}
