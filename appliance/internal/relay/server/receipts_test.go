package server

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// upload is a relay, the owner of a mailbox there, and a sender who keeps the newest receipt.
type upload struct {
	t       *testing.T
	config  config.Config
	redis   *redistest.Server // nil for the other engines
	relay   *Appliance
	url     string
	stop    func()
	owner   *identity.Identity
	receipt string
}

func newUpload(t *testing.T, engineName string) *upload {
	u := &upload{t: t, config: testConfig(t), owner: newOwner(t)}
	u.config.Engine = engineName
	if engineName == "redis" {
		u.redis = redistest.New(t)
		u.redis.Start(t)
		u.config.RedisURL = u.redis.URL
	}
	u.start()
	t.Cleanup(func() { u.stop() })
	return u
}

func newOwner(t *testing.T) *identity.Identity {
	owner, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return owner
}

func onEachEngine(t *testing.T, test func(*testing.T, *upload)) {
	for _, name := range testedEngines() {
		t.Run(name, func(t *testing.T) { test(t, newUpload(t, name)) })
	}
}

func (u *upload) start() { u.url, u.stop = start(u.t, u.config, func(a *Appliance) { u.relay = a }) }

// restart runs the steps while the relay is stopped.
func (u *upload) restart(steps ...func()) {
	u.stop()
	u.stop = func() {}
	for _, step := range steps {
		step()
	}
	u.start()
}

func (u *upload) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// envelope returns a part if the name begins with "part", and otherwise a message.
func (u *upload) envelope(name string) string {
	protected := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"holdmail_part":%t}`, strings.HasPrefix(name, "part")))
	return fmt.Sprintf(`{"protected":%q,"ciphertext":%q,"recipients":[{"header":{"kid":%q}}]}`, protected, name, u.owner.KeyID())
}

// post deposits an envelope at a path, and returns the status and the receipt of the response.
func (u *upload) post(path, name, receipt string) (int, string) {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), http.MethodPost, u.url+path, strings.NewReader(u.envelope(name)))
	u.must(err)
	if receipt != "" {
		r.Header.Set("Holdmail-Receipt", receipt)
	}
	res, err := http.DefaultClient.Do(r)
	u.must(err)
	defer res.Body.Close()
	return res.StatusCode, res.Header.Get("Holdmail-Receipt")
}

// sends wants the relay to take the envelopes, each with the receipt of the part before it.
func (u *upload) sends(names ...string) {
	u.t.Helper()
	for _, name := range names {
		status, receipt := u.post("/", name, u.receipt)
		if isPart := strings.HasPrefix(name, "part"); status != http.StatusAccepted || isPart != (receipt != "") {
			u.t.Fatalf("%s got %d and the receipt %q, want 202, and a receipt only for a part", name, status, receipt)
		}
		if receipt != "" {
			u.receipt = receipt
		}
	}
}

// wantLost wants the relay to refuse the receipt, and to store nothing. The sender then forgets the receipt.
func (u *upload) wantLost() {
	u.t.Helper()
	before := len(u.mail())
	for _, name := range []string{"part after the loss", "message after the loss"} {
		if status, receipt := u.post("/", name, u.receipt); status != http.StatusPreconditionFailed || receipt != "" {
			u.t.Errorf("%s got %d and the receipt %q, want 412 and none", name, status, receipt)
		}
	}
	u.wantMail(before)
	u.receipt = ""
}

// otherMail deposits n envelopes without a receipt.
func (u *upload) otherMail(n int) {
	u.t.Helper()
	for i := range n {
		if status, _ := u.post("/", fmt.Sprint("other ", i), ""); status != http.StatusAccepted {
			u.t.Fatalf("other mail got %d, want 202", status)
		}
	}
}

func (u *upload) client() *client.Client {
	c, err := client.New(u.url)
	u.must(err)
	return c
}

func (u *upload) mail() []client.Message {
	u.t.Helper()
	all, err := u.client().Fetch(u.t.Context(), u.owner)
	u.must(err)
	return all
}

func (u *upload) wantMail(want int) {
	u.t.Helper()
	if got := len(u.mail()); got != want {
		u.t.Errorf("the mailbox has %d envelopes, want %d", got, want)
	}
}

func (u *upload) read()    { u.empty(u.client(), u.owner) }
func (u *upload) discard() { u.empty(u.discarding(), u.owner) }

func (u *upload) discarding() *client.Client {
	c := u.client()
	c.Discard, c.DiscardBefore = true, time.Now().Add(time.Hour)
	return c
}

func (u *upload) empty(c *client.Client, owner *identity.Identity) {
	u.t.Helper()
	all, err := c.Fetch(u.t.Context(), owner)
	u.must(err)
	var ids []string
	for _, m := range all {
		ids = append(ids, m.ID)
	}
	_, err = c.Remove(u.t.Context(), owner, ids)
	u.must(err)
}

// backup returns the path of a copy of the file of the running relay.
func (u *upload) backup() string {
	f, err := u.relay.stores.File.Copy(u.t.Context(), func(int64) {})
	u.must(err)
	defer f.Close()
	content, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	u.must(err)
	path := filepath.Join(u.t.TempDir(), "backup")
	u.must(os.WriteFile(path, content, 0o600))
	return path
}

// putBack leaves a data folder that has nothing but the file at path, so that no other record shows the change.
func (u *upload) putBack(path string) {
	u.must(os.RemoveAll(u.config.DataFolder))
	u.must(os.Mkdir(u.config.DataFolder, 0o700))
	u.must(os.Rename(path, engine.DataFile(u.config)))
}

func TestEachRouteGivesAndChecksReceipts(t *testing.T) {
	onEachEngine(t, func(t *testing.T, u *upload) {
		form := regexp.MustCompile(`^[\w.-]{1,200}$`)
		for _, path := range []string{"/", "/didcomm", "/api/v1/messages", "/didcomm/api/v1/messages", "/archive", "/archive/api/v1/messages"} {
			for _, attempt := range []string{"a part", "its repeat"} {
				status, receipt := u.post(path, "part at "+path, u.receipt)
				if status/100 != 2 || !form.MatchString(receipt) || receipt == u.receipt {
					t.Errorf("%s: %s got %d and the receipt %q, want 2xx and a new receipt", path, attempt, status, receipt)
				}
				u.receipt = receipt
			}
			for _, unknown := range []string{"x", "!", u.receipt[4:], strings.Repeat("A", len(u.receipt)), strings.Repeat("A", 5000)} {
				if status, _ := u.post(path, "message", unknown); status != http.StatusPreconditionFailed {
					t.Errorf("%s: the receipt %.20q got %d, want 412", path, unknown, status)
				}
			}
		}
		u.wantMail(4)
	})
}

func TestAReceiptOutlastsWhatLosesNoPart(t *testing.T) {
	onEachEngine(t, func(t *testing.T, u *upload) {
		u.sends("part 1")
		u.read()
		u.sends("part 2")
		u.empty(u.discarding(), newOwner(t))
		archive := u.discarding()
		archive.Archive = true
		u.empty(archive, u.owner)
		if u.config.Engine != "memory" {
			u.restart()
			u.post("/", "part of another file", "")
			u.restart()
			u.restart()
		}
		u.sends("part 3", "message")
	})
}

func TestADiscardEndsTheReceiptsWhetherOrNotTheOwnerHasRead(t *testing.T) {
	for _, hasRead := range []bool{false, true} {
		t.Run(fmt.Sprint("read=", hasRead), func(t *testing.T) {
			onEachEngine(t, func(t *testing.T, u *upload) {
				u.sends("part 1", "part 2", "message")
				if hasRead {
					u.read()
				}
				u.discard()
				old := u.receipt
				u.wantLost()
				u.sends("part 1", "part 2", "part 2", "message", "message")
				u.wantMail(3)
				u.restart()
				u.receipt = old
				u.wantLost()
			})
		})
	}
}

func TestADiscardOfSingleMessagesEndsTheReceiptsOnlyIfItTakesAPart(t *testing.T) {
	onEachEngine(t, func(t *testing.T, u *upload) {
		padding := strings.Repeat(".", 100_000)
		u.sends("text", "long text"+padding, "part 1"+padding)
		c, mail := u.discarding(), u.mail()
		c.DiscardBefore = time.Time{}
		_, err := c.Remove(t.Context(), u.owner, []string{mail[1].ID, mail[0].ID})
		u.must(err)
		u.sends("part 2")
		_, err = c.Remove(t.Context(), u.owner, []string{mail[0].ID, mail[2].ID})
		u.must(err)
		u.wantLost()
	})
}

func TestADiscardOfOldMailCountsARepeatedPartFromItsFirstArrival(t *testing.T) {
	onEachEngine(t, func(t *testing.T, u *upload) {
		u.sends("part 1")
		c := u.discarding()
		c.DiscardBefore = u.mail()[0].Received
		u.receipt = ""
		u.sends("part 1", "part 2")
		u.read()
		u.empty(c, u.owner)
		u.wantLost()

		c.DiscardBefore = time.Now().Add(-time.Minute)
		u.sends("part 1")
		u.empty(c, u.owner)
		u.sends("part 2", "message")
	})
}

func TestARestartEndsTheReceiptsOfAStoreInMemory(t *testing.T) {
	u := newUpload(t, "memory")
	u.sends("part 1")
	u.restart()
	u.otherMail(5)
	u.wantLost()
}

func TestAnEarlierFileEndsTheReceipts(t *testing.T) {
	for name, goBack := range map[string]func(u *upload, backup string){
		"copied back": (*upload).putBack,
		"restored": func(u *upload, backup string) {
			r, err := PrepareRestore(u.t.Context(), u.config, backup)
			u.must(err)
			_, err = r.Replace()
			u.must(err)
			u.must(r.Close())
		},
		"salvaged": func(u *upload, backup string) {
			_, err := Salvage(u.t.Context(), u.config, backup, backup+".new", func(string) {})
			u.must(err)
			u.putBack(backup + ".new")
		},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUpload(t, "bolt")
			u.sends("part 1")
			backup := u.backup()
			u.sends("part 2")
			u.restart(func() { goBack(u, backup) })
			u.otherMail(5)
			u.restart()
			u.wantLost()
			u.sends("part 1", "part 2", "message")
		})
	}
}

// A backup of a running relay is what a crash leaves if the redo log is empty.
func TestAReceiptOutlastsACrash(t *testing.T) {
	u := newUpload(t, "bolt")
	u.sends("part 1", "part 2")
	left := u.backup()
	u.restart(func() { u.putBack(left) })
	u.sends("part 3", "message")
}

func TestAReceiptOutlastsACrashWithItsMailInTheRedoLog(t *testing.T) {
	u := newUpload(t, "bolt")
	u.sends("part 1", "part 2")
	content, err := os.ReadFile(engine.DataFile(u.config))
	u.must(err)
	left := filepath.Join(t.TempDir(), "crashed")
	u.must(os.WriteFile(left, content, 0o600))
	u.restart(func() { u.putBack(left) })
	u.sends("part 3", "message")
}

func TestACopyThatHasGoneAnotherWayEndsTheReceipts(t *testing.T) {
	u := newUpload(t, "bolt")
	u.sends("part 1")
	early := u.backup()
	u.otherMail(5)
	late := u.backup()
	u.restart(func() { u.putBack(early) })
	u.sends("part 2")
	u.restart(func() { u.putBack(late) })
	u.wantLost()
}

func TestAClientThatDiscardsFetchesNoEnvelopes(t *testing.T) {
	onEachEngine(t, func(t *testing.T, u *upload) {
		u.sends("part 1", "message")
		got, err := u.discarding().Fetch(t.Context(), u.owner)
		u.must(err)
		want := u.mail()
		for i := range want {
			want[i].Envelope = ""
		}
		if len(got) != 2 || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
