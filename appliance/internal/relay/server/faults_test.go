package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/metrics"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// fault is one thing that breaks.
type fault struct {
	name        string
	problem, do string // parts of what doctor says
	event       bool   // it is never resolved
	refuses     bool   // it also causes the event of refused mail, which stays
	isMailbox   bool   // like refuses, but that event is a problem only after the remedy
	ofOwner     bool   // doctor names the listed owner
	storesNone  bool   // the relay can store no mail meanwhile, so there is no heartbeat
	// story starts a healthy relay. It returns how to break it, and how to do what doctor advises.
	story func(r *watchedRelay) (breakIt, remedy func())
}

// aWhile has the hourly call of the addresses, and the round that confirms its result.
const aWhile = 70 * time.Minute

func TestEachFaultIsInAllFourViewsUntilItsRemedy(t *testing.T) {
	t.Setenv("GODEBUG", "x509usefallbackroots=1") // publicAuthority needs this
	for _, f := range slices.Concat(mailFaults(), webhookFaults(), addressFaults(), machineFaults(), serviceFaults()) {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			r := newWatchedRelay(t)
			breakIt, remedy := f.story(r)
			r.wantQuiet("before the fault", time.Minute, true)

			breakIt()
			found, want := r.doctor(), 1
			if f.refuses {
				want++
			}
			if len(found) != want || !strings.Contains(found[0].Text, f.problem) || !strings.Contains(found[0].Do, f.do) {
				t.Fatalf("doctor finds %+v, want %d, first %q with the remedy %q", found, want, f.problem, f.do)
			}
			r.wantNoSecret(found[0].Text + found[0].Do)
			r.wantPost(want, "Problem: ", f.problem, "\nWhat to do: "+found[0].Do)
			r.wantShown(found)
			r.wantOwner(f.ofOwner)
			r.wantQuiet("while the fault lasts", aWhile, !f.storesNone)

			remedy()
			found = r.doctor()
			hasRefused := len(found) == 1 && found[0].Kind == "mail-refused"
			if len(found) > 0 && !hasRefused {
				t.Fatalf("after the remedy doctor finds %+v, want no problem but refused mail", found)
			}
			switch {
			case hasRefused != (f.refuses || f.isMailbox):
				t.Fatalf("after the remedy doctor finds %+v, want refused mail = %t", found, !hasRefused)
			case f.isMailbox:
				r.wantPost(2, "Resolved: ", f.problem, "Problem: "+found[0].Text)
			case !f.event:
				r.wantPost(1, "Resolved: ", f.problem)
			}
			r.wantQuiet("after the end", aWhile, true)
			r.wantShown(found)
		})
	}
}

// wantPost expects one post within aWhile, about n problems, with all the parts.
func (r *watchedRelay) wantPost(n int, parts ...string) {
	r.t.Helper()
	posts := r.watch(aWhile)
	if len(posts) != 1 || strings.Count(posts[0], "\n\n") != n {
		r.t.Fatalf("the posts are %q, want one about %d problems, with %q", posts, n, parts)
	}
	for _, part := range parts {
		if !strings.Contains(posts[0], part) {
			r.t.Errorf("the post is %q, want %q in it", posts[0], part)
		}
	}
	r.wantNoSecret(posts[0])
}

// wantShown expects the problems of doctor on the status page and in the metrics.
func (r *watchedRelay) wantShown(found []doctor.Finding) {
	r.t.Helper()
	ask := func(method, address, secret string) string {
		request, err := http.NewRequest(method, address, nil)
		r.must(err)
		request.Header.Set("Authorization", "Bearer "+secret)
		answer, err := r.home.client.Do(request)
		r.must(err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		r.must(err)
		return string(text)
	}
	link, err := r.page.Link()
	r.must(err)
	address, secret, _ := strings.Cut(link, "/#")
	var page struct {
		Session string
		Status  status.Snapshot
	}
	r.must(json.Unmarshal([]byte(ask("POST", address+"/session", secret)), &page))
	state := ask("GET", address+"/state", page.Session)
	r.must(json.Unmarshal([]byte(state), &page))
	same := func(p status.Problem, f doctor.Finding) bool {
		return p.Kind == f.Kind && p.Subject == f.Subject && p.Remedy == f.Do && r.clock.Now().Sub(p.Checked) < 10*time.Minute
	}
	if !slices.EqualFunc(page.Status.Problems, found, same) {
		r.t.Errorf("the page has %+v, want %+v", page.Status.Problems, found)
	}
	figures := httptest.NewRecorder() // the relay's own handler keeps its answer for some seconds of real time
	metrics.NewHandler(r.problems.Status).ServeHTTP(figures, httptest.NewRequest("GET", "/metrics", nil))
	want := []string{fmt.Sprintf("\nholdmail_problems %d\n", len(found))}
	for _, f := range found {
		want = append(want, fmt.Sprintf("\nholdmail_problem_checked_time_seconds{kind=%q,subject=%q} ", f.Kind, f.Subject))
	}
	for _, line := range want {
		if !strings.Contains(figures.Body.String(), line) {
			r.t.Errorf("the metrics lack %q", line)
		}
	}
	r.wantNoSecret(state + figures.Body.String())
}

// wantOwner expects that the first problem names the listed owner to those who may see DIDs, or nobody. Refused mail does.
func (r *watchedRelay) wantOwner(named bool) {
	r.t.Helper()
	var want []string
	if named {
		want = []string{string(r.owner.DID())}
	}
	s, err := control.Examine(r.t.Context(), r.config.ControlSocket)
	r.must(err)
	if !slices.Equal(s.Problems[0].Owners, want) || len(s.Problems) > 1 && len(s.Problems[1].Owners) != 1 {
		r.t.Errorf("the problems are %+v, want the first with the owners %q", s.Problems, want)
	}
	r.wantNoSecret(marshal(r.t, r.examine(r.t.Context(), false)))
}

// wantQuiet expects no post for the time d.
func (r *watchedRelay) wantQuiet(when string, d time.Duration, heartbeats bool) {
	r.t.Helper()
	r.push.take(heartbeatTopic)
	if posts := r.watch(d); len(posts) > 0 {
		r.t.Fatalf("%s the posts are %q, want none", when, posts)
	}
	if got := len(r.push.take(heartbeatTopic)); got > 0 != heartbeats {
		r.t.Errorf("%s there are %d heartbeats, want any = %t", when, got, heartbeats)
	}
}

func (r *watchedRelay) wantNoSecret(text string) {
	r.t.Helper()
	owner := strings.TrimPrefix(string(r.owner.DID()), "did:key:")
	for _, secret := range []string{"did:", owner, hookID, hookHash(), r.home.key.Token(), alertTopic[1:], heartbeatTopic[1:], ownerTopic[1:]} {
		if strings.Contains(text, secret) {
			r.t.Errorf("%q contains %q", text, secret)
		}
	}
}

// waitForProblem waits for what the relay does in the background, until doctor finds a problem or none.
func (r *watchedRelay) waitForProblem(want bool) {
	r.t.Helper()
	waitUntil(r.t, "the figures show the result", func() bool {
		return slices.ContainsFunc(relaydoctor.Check(r.status()), doctor.Finding.Wrong) == want
	})
}

// fillShare is the story of a sender at a public address who is refused until both sizes are doubled.
func (r *watchedRelay) fillShare(mailbox, total int64) (breakIt, remedy func()) {
	c := &r.config
	c.UploadLimit, c.Caps.RecipientBytes, c.Caps.TotalBytes = 64<<10, mailbox, total
	c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	r.start()
	accepts := func() bool {
		envelope := identity.SampleEnvelope(16<<10, string(r.owner.DID())+"#key")
		answer := r.home.call("POST", "/didcomm", string(envelope), "Content-Type", "application/didcomm-encrypted+json", "X-Forwarded-For", "203.0.113.9")
		return answer.StatusCode == http.StatusAccepted
	}
	breakIt = func() {
		for accepts() {
		}
	}
	return breakIt, func() {
		c.Caps.RecipientBytes, c.Caps.TotalBytes = 2<<20, 4<<20 // as the remedy says
		r.start()
		if !accepts() {
			r.t.Error("the envelope is refused after the remedy, want it accepted")
		}
	}
}

func mailFaults() []fault {
	return []fault{{
		name: "mail is about to expire", problem: "owners on the list that are about to expire: 1", do: "have the owners fetch their mail", ofOwner: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			r.mailOwner()
			r.clock.Advance(6*day - time.Hour)
			return func() { r.clock.Advance(time.Hour) }, func() {
				warnings := slices.DeleteFunc(r.push.take(ownerTopic), func(text string) bool { return !strings.Contains(text, "expires") })
				if len(warnings) != 1 {
					r.t.Errorf("the owner's warnings are %q, want one", warnings)
				}
				r.read()
			}
		},
	}, {
		name: "mail has expired", problem: "owners on the list that expired before they were fetched: 1", do: "doctor --dismiss", event: true, ofOwner: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			r.mailOwner()
			return func() { r.clock.Advance(8 * day) }, r.dismiss
		},
	}, {
		name: "a mailbox is full", problem: "the mailbox of an owner on the list is full", do: "have the owner fetch and remove the mail", ofOwner: true, isMailbox: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Caps.RecipientMessages = 20
			r.start()
			return func() { r.fill(r.owner.DID(), 100) }, r.read
		},
	}, {
		name: "a mailbox is full until its limit is raised", problem: "the mailbox of an owner on the list is full", do: "config set HOLDMAIL_MAX_RECIPIENT_MESSAGES=40;", ofOwner: true, isMailbox: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Caps.RecipientMessages = 20
			r.start()
			return func() { r.fill(r.owner.DID(), 100) }, func() { r.config.Caps.RecipientMessages = 40; r.start() }
		},
	}, {
		name: "one network has filled its share of all mail", problem: "the mailbox of an owner on the list is full", ofOwner: true, isMailbox: true,
		do:    "config set ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=2mb ARCHON_DIDCOMM_MAX_TOTAL_BYTES=4mb;",
		story: func(r *watchedRelay) (breakIt, remedy func()) { return r.fillShare(1<<20, 2<<20) },
	}, {
		name: "that share is a small part of a mailbox", problem: "the mailbox of an owner on the list is full", do: "config set ARCHON_DIDCOMM_MAX_TOTAL_BYTES=4mb;", ofOwner: true, isMailbox: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) { return r.fillShare(2<<20, 2<<20) },
	}, {
		name: "the store has no bytes left", problem: "new mail is refused", do: "raise ARCHON_DIDCOMM_MAX_TOTAL_BYTES", storesNone: true, refuses: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Caps.TotalBytes = 1 << 20
			r.start()
			return func() { r.fill(r.owner.DID(), 100<<10, 2<<10) }, func() { r.config.Caps.TotalBytes *= 2; r.start() }
		},
	}, {
		name: "the store has no messages left", problem: "new mail is refused", do: "raise HOLDMAIL_MAX_MESSAGES", storesNone: true, refuses: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Caps.TotalMessages = 10
			r.start()
			return func() { r.fill(r.owner.DID(), 100) }, func() { r.config.Caps.TotalMessages *= 2; r.start() }
		},
	}, {
		name: "mail is left behind", problem: "mail is left behind in", do: "holdmail migrate",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			r.mailOwner()
			former := engine.DataFile(r.config)
			return func() { r.config.DataFolder = filepath.Join(r.folder, "other"); r.start() }, func() {
				r.stop()
				_, err := Migrate(r.t.Context(), r.config, Migration{From: Mail{File: former}, To: Mail{File: engine.DataFile(r.config)}})
				r.must(err)
				r.start()
				if got := r.status().Store.Messages; got != 1 {
					r.t.Errorf("the relay has %d messages, want 1", got)
				}
			}
		},
	}}
}

func webhookFaults() []fault {
	startWithDelivery := func(r *watchedRelay) {
		r.start()
		r.home.register()
		r.home.send("first")
	}
	return []fault{{
		name: "webhooks are not fetched", problem: "waiting for more than a day", do: "on the home computer",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			startWithDelivery(r)
			return func() { r.clock.Advance(day) }, func() { r.pull() }
		},
	}, {
		name: "webhooks are about to expire", problem: "webhook deliveries that are about to expire: 1", do: "on the home computer",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Webhook.TTL = 21 * time.Hour // after a day there would be a second problem
			startWithDelivery(r)
			return func() { r.clock.Advance(18 * time.Hour) }, func() { r.pull() }
		},
	}, {
		name: "webhooks have expired", problem: "webhook deliveries that expired before they were fetched: 1", do: "doctor --dismiss", event: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			startWithDelivery(r)
			return func() { r.clock.Advance(8 * day) }, r.dismiss
		},
	}, {
		name: "webhooks are refused", problem: "webhook deliveries that were refused for lack of room: 1", do: "doctor --dismiss", event: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.config.Webhook.Caps.HookDeliveries = 1
			startWithDelivery(r)
			return func() { r.home.send("second") }, func() { r.pull(); r.dismiss() }
		},
	}}
}

// behindProxy gives the relay the address of a proxy as its public URL, and returns that address and the proxy's handler.
func (r *watchedRelay) behindProxy() (address string, proxy http.HandlerFunc) {
	relay, err := url.Parse(r.config.PublicURL)
	r.must(err)
	address = unusedAddress(r.t)
	r.config.PublicURL = "http://" + address
	return address, httputil.NewSingleHostReverseProxy(relay).ServeHTTP
}

// startWithTor starts the relay with an onion address beside its public one.
func (r *watchedRelay) startWithTor() *fakeTor {
	tor := &fakeTor{address: unusedAddress(r.t), service: unusedAddress(r.t)}
	tor.start(r.t)
	r.config.OnionName, r.config.TorProxy, r.config.Onion.Listen, r.config.Onion.Circuits = strings.Repeat("a", 56)+".onion", tor.address, tor.service, false
	r.start()
	r.backUp()
	return tor
}

func addressFaults() []fault {
	// A restart spares the wait for the relay's next look at the files.
	restartWithChain := func(r *watchedRelay) { r.installCertificate(publicAuthority()); r.start() }
	return []fault{{
		name: "the public address is dead", problem: "connection refused", do: "check that this address leads to the relay",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			address, proxy := r.behindProxy()
			r.start()
			return serveAt(r.t, address, proxy), func() { serveAt(r.t, address, proxy) }
		},
	}, {
		name: "the proxy asks for a password", problem: "asks for a password", do: "turn the login off",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			var login atomic.Bool
			address, proxy := r.behindProxy()
			serveAt(r.t, address, func(w http.ResponseWriter, request *http.Request) {
				if login.Load() {
					w.Header().Set("WWW-Authenticate", "Basic")
					w.WriteHeader(http.StatusUnauthorized)
					return
				}
				proxy(w, request)
			})
			r.start()
			return func() { login.Store(true) }, func() { login.Store(false) }
		},
	}, {
		name: "the certificate lacks its chain", problem: "comes without its chain", do: "put the full chain",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			restartWithChain(r)
			return func() { r.installCertificate(); r.start() }, func() { restartWithChain(r) }
		},
	}, {
		name: "the certificate expires", problem: "has not been renewed", do: "cert.pem and its key",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			restartWithChain(r)
			return func() { r.clock.Advance(80 * day) }, func() { restartWithChain(r) }
		},
	}, {
		name: "the onion address is dead", problem: "the call through Tor has failed", do: "holdmail tor --test",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			tor := r.startWithTor()
			return func() { tor.unpublished.Store(true) }, func() { tor.unpublished.Store(false) }
		},
	}, {
		name: "Tor does not run", problem: "Tor cannot be reached", do: "start Tor",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			tor := r.startWithTor()
			return tor.stop, func() { tor.start(r.t) }
		},
	}}
}

func machineFaults() []fault {
	return []fault{{
		name: "the disk is full", problem: "is full, so new mail is refused", do: "delete files", storesNone: true, refuses: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			floor := r.config.DiskFloor // stands for the free space, which all tests share
			return func() {
				r.config.DiskFloor = 1 << 60
				r.start()
				r.fill(r.owner.DID(), 100<<10, 2<<10) // the database has some room of its own
			}, func() { r.config.DiskFloor = floor; r.start() }
		},
	}, {
		name: "the disk has gone", problem: "holdmail.db cannot be written", do: "connected and mounted", storesNone: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			file, away := engine.DataFile(r.config), filepath.Join(r.folder, "away")
			move := func(from, to string) {
				r.must(os.Rename(from, to))
				_, err := control.Examine(r.t.Context(), r.config.ControlSocket)
				r.must(err)
			}
			return func() { move(file, away) }, func() { move(away, file) }
		},
	}, {
		name: "the clock is not synchronised", problem: "the clock is not synchronised", do: "timedatectl set-ntp true",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			return func() { r.clock.SetSynced(false) }, func() { r.clock.SetSynced(true) }
		},
	}, {
		name: "a backup has failed", problem: "backup has failed: no space left on device", do: "run the same holdmail backup command again",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			r.backUp()
			return func() {
				run := status.BackupResult{Kind: status.WholeBackup, Failed: r.clock.Now(), Cause: "no space left on device"}
				r.must(control.BackupEnded(r.t.Context(), r.config.ControlSocket, run))
			}, r.backUp
		},
	}, {
		name: "backups have stopped", problem: "backups were made every day, but none since", do: "find out why cron",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			for range 3 {
				r.backUp()
				r.clock.Advance(day)
			}
			return func() { r.clock.Advance(3 * day) }, r.backUp
		},
	}}
}

// loopback lets a relay deliver to the servers of a test.
func loopback() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} }

// startWithNode starts the relay with a node at address. A wallet calls after the node has stopped, and none after it is back.
func (r *watchedRelay) startWithNode(address string) (stopNode, startNode func()) {
	node := func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"didDocument":{},"didResolutionMetadata":{"error":"notFound"}}`)
	}
	stop := serveAt(r.t, address, node)
	r.config.NodeURL = "http://" + address
	r.start()
	waitUntil(r.t, "the relay has asked the node by itself", func() bool { return r.status().Node.Answered != nil })
	stopNode = func() {
		stop()
		answer, err := r.home.client.Get(r.home.url + "/api/v1/did/did:cid:ann")
		r.must(err)
		answer.Body.Close()
		r.waitForProblem(true)
	}
	return stopNode, func() { serveAt(r.t, address, node); r.waitForProblem(false) }
}

func serviceFaults() []fault {
	return []fault{{
		name: "the Gatekeeper does not answer", problem: "the Gatekeeper does not answer", do: "the next fetch for such a DID tests it",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			address := unusedAddress(r.t)
			gatekeeper := func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, `{"error":"DID not found"}`, http.StatusNotFound)
			}
			stop := serveAt(r.t, address, gatekeeper)
			r.config.Gatekeeper, r.config.Mailboxes.File = "http://"+address, ""
			r.start()
			return func() { stop(); r.fetchAs("did:cid:ann") }, func() { serveAt(r.t, address, gatekeeper); r.fetchAs("did:cid:bob") }
		},
	}, {
		name: "the node is down", problem: "their node does not answer: the node cannot be reached: connection refused", do: "HOLDMAIL_NODE_URL",
		story: func(r *watchedRelay) (breakIt, remedy func()) { return r.startWithNode(unusedAddress(r.t)) },
	}, {
		name: "the node is down, and is the Gatekeeper", problem: "their node does not answer", do: "HOLDMAIL_NODE_URL",
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			address := unusedAddress(r.t)
			r.config.Gatekeeper, r.config.Mailboxes.File = "http://"+address, ""
			stopNode, startNode := r.startWithNode(address)
			r.fetchAs("did:cid:ann")
			return func() {
				stopNode()
				if s := r.status(); s.Gatekeeper.Problem == "" {
					r.t.Errorf("the Gatekeeper is %+v, want the problem of the node", s.Gatekeeper)
				}
				r.fetchAs("did:cid:bob")
			}, startNode
		},
	}, {
		name: "notifications fail", problem: "notifications fail for 1 of the owners on the list: the URL answered 403", do: "the next mail tests it", ofOwner: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			r.start()
			refuse := func(on bool) { r.push.refusesOwner.Store(on); r.mailOwner(); r.waitForProblem(on) }
			return func() { refuse(true) }, func() { refuse(false) }
		},
	}, {
		name: "a copy has failed", problem: "that have failed: 1", do: "check that it runs and has room", event: true, ofOwner: true,
		story: func(r *watchedRelay) (breakIt, remedy func()) {
			var refuses atomic.Bool
			other := serveHTTPS(r.t, func(w http.ResponseWriter, _ *http.Request) {
				if refuses.Load() {
					w.WriteHeader(http.StatusRequestEntityTooLarge)
					return
				}
				io.WriteString(w, `{"ids":["copy"]}`)
			})
			r.config.DeliverPrivate = loopback()
			r.start()
			r.copyTo(other, r.owner)
			return func() { refuses.Store(true); r.mailOwner(); r.waitForProblem(true) }, r.dismiss
		},
	}}
}

func TestALostStoreIsPostedAsALossAndResolvesNothing(t *testing.T) {
	t.Parallel()
	r := newWatchedRelay(t)
	r.start()
	r.mailOwner()
	r.must(os.Remove(engine.DataFile(r.config)))
	if r.deposit(r.owner.DID(), 200) {
		t.Error("the relay has accepted mail into a file that was removed")
	}
	r.wantPost(1, "Problem: new mail is refused", "has been removed")

	r.start()
	r.wantPost(1, "Problem: the store in "+engine.DataFile(r.config)+" is a new one", "restore the last backup")
	r.wantShown(r.doctor())
	r.start()
	r.wantQuiet("after another restart", aWhile, true)
	if found := r.doctor(); len(found) != 1 || found[0].Kind != "store-lost" {
		t.Errorf("doctor finds %+v, want the lost store", found)
	}
	r.dismiss()
	r.wantQuiet("after the dismissal", aWhile, true)
	r.wantShown(nil)
}

// hangingDisk is a store whose disk stops answering while its figures are read.
type hangingDisk struct {
	engine.Copier
	engine.Reporter
	stalled, back chan struct{}
}

func (d hangingDisk) Stalled() <-chan struct{} { return d.stalled }

func (d hangingDisk) Probe(context.Context) error { return storage.ErrNotAnswering }

func (d hangingDisk) Figures(ctx context.Context) (storage.Figures, error) {
	close(d.stalled) // a second call panics
	<-d.back
	return d.Reporter.Figures(ctx)
}

func TestADiskThatHangsIsPostedAndHoldsBackNoOtherCheck(t *testing.T) {
	t.Parallel()
	r := newWatchedRelay(t)
	r.clock.SetSynced(false)
	back := make(chan struct{})
	r.start(func(a *Appliance) {
		disk := hangingDisk{a.stores.File, a.stores.Figures, make(chan struct{}), back}
		a.stores.File, a.stores.Figures = disk, disk
	})
	defer close(back)
	r.wantPost(2, "Problem: the clock", "cannot be written: the disk does not answer")
	found := r.doctor()
	if len(found) != 2 || !strings.Contains(found[1].Text, "the disk does not answer") {
		t.Errorf("doctor finds %+v, want the clock and the disk", found)
	}
	r.wantShown(found)
	r.wantQuiet("while the disk hangs", 10*time.Minute, false)
}

func TestThePhoneRingsWhenMailIsRefusedForRoom(t *testing.T) {
	t.Parallel()
	r := newWatchedRelay(t)
	r.config.Caps.RecipientMessages = 1
	r.start()
	// Like a part of a large file, this message has caused no call.
	_, err := r.stores.Mailbox.AddAll(t.Context(), []storage.Envelope{{Body: []byte("{}"), Recipients: []string{string(r.owner.DID())}}})
	r.must(err)
	r.fill(r.owner.DID(), 100)
	waitUntil(t, "the phone rings", func() bool { return slices.Contains(r.push.take(ownerTopic), "You have mail.") })
}
