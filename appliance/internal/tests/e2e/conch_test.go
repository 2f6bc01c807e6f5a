//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestConchGatewayGetsWhatWasKeptOverAKill(t *testing.T) {
	withConchOnBothEngines(t, func(t *testing.T, g *conchGateway) {
		const query = "a=1&a=x+y%C3%A9&odd=%zz;%e2%82&empty"
		g.send(t, 200, "POST", "?"+query, "grüße\x00😀\xff", "X-Twice", "1", "X-Twice", "2", "User-Agent", "test", "Cookie", "a=b", "Cf-Ray", "1")
		g.send(t, 200, "GET", "/", "", "User-Agent", "test")
		g.relay.kill(t)
		g.relay.start(t)
		if got, want := askConch[conchStatus](t, g, "status"), (conchStatus{g.KeyID, 2, 1, 2000, 7 * 24 * 3600_000}); got != want {
			t.Errorf("status %+v, want %+v", got, want)
		}
		want := []conchDelivery{
			{conchHook, "POST", query, "grüße\x00😀\ufffd", map[string]string{"a": "x yé", "odd": "%zz;\ufffd", "empty": ""}, map[string]string{"x-twice": "1, 2", "user-agent": "test"}},
			{conchHook, "GET", "", "", map[string]string{}, map[string]string{"user-agent": "test"}},
		}
		if got := askConch[[]conchDelivery](t, g, "drain"); !reflect.DeepEqual(got, want) {
			t.Errorf("the gateway got %+v, want %+v", got, want)
		}
		if got := askConch[conchStatus](t, g, "status").Depth; got != 0 {
			t.Errorf("depth %d, want 0", got)
		}
	})
}

func TestConchGatewayGetsNothingThatItWouldDiscard(t *testing.T) {
	withConchOnBothEngines(t, func(t *testing.T, g *conchGateway) {
		x := strings.Repeat
		for _, method := range []string{"PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"} {
			g.send(t, 404, method, "", "")
		}
		g.send(t, 404, "POST", "/below", "")
		g.send(t, 404, "POST", "x", "")
		g.send(t, 414, "GET", "?"+x("a", 201), "")
		g.send(t, 414, "GET", "?a="+x("a", 4001), "")
		g.send(t, 431, "POST", "", "", x("a", 201), "1")
		g.send(t, 431, "POST", "", "", "A", x("a", 8000), "A", x("a", 7999))
		g.send(t, 413, "POST", "", x("a", 1<<20+1))
		g.send(t, 413, "POST", "", x(`"`, 750_000))
		g.send(t, 413, "POST", "", x("\x01", 250_000))
		g.send(t, 413, "POST", "", x("\xff", 500_000))

		largest := []string{x("a", 1<<20), x(`"`, 749_000), x("é", 700_000), "limits"}
		for _, body := range largest[:3] {
			g.send(t, 200, "POST", "", body)
		}
		g.send(t, 200, "POST", "?"+x("a", 200)+"="+x("a", 4000), "limits")
		g.send(t, 200, "POST", "", "headers", x("a", 200), x("a", 16_000))
		g.wantBodies(t, "drain", append(largest, "headers")...)
	}, "HOLDMAIL_HOOK_MAX_BODY=2mb")
}

func TestConchGatewayDrainsAFullQueueInOrder(t *testing.T) {
	withConchOnBothEngines(t, func(t *testing.T, g *conchGateway) {
		var want []string
		for i := range 60 {
			want = append(want, fmt.Sprint(i))
			g.send(t, 200, "POST", "", want[i])
		}
		g.send(t, 503, "POST", "", "one too many")
		g.wantBodies(t, "drain", want...)
		g.send(t, 200, "POST", "", "there is space again")
	}, "HOLDMAIL_HOOK_MAX_DELIVERIES=60", "HOLDMAIL_HOOK_ADDRESS_DELIVERIES=60")
}

// The gateway registers whenever its routes change, also while it works on a delivery.
func TestConchGatewayKeepsItsLeasesWhenItRegisters(t *testing.T) {
	withConchOnBothEngines(t, func(t *testing.T, g *conchGateway) {
		g.send(t, 200, "POST", "", "first")
		g.wantBodies(t, "fetch", "first")
		g.register(t)
		g.send(t, 200, "POST", "", "second")
		g.wantBodies(t, "fetch", "second")
	})
}

func TestConchGatewayAnswersALiveSender(t *testing.T) {
	withConchOnBothEngines(t, func(t *testing.T, g *conchGateway) {
		var got answer
		pause := 100 * time.Millisecond
		eventually(t, 3*time.Minute, func() (bool, string) { // until the poll comes before the request
			gateway := g.command(t, "answer", `{"status":202,"body":"<ok>é</ok>","type":"text/xml"}`)
			if err := gateway.Start(); err != nil {
				t.Fatal(err)
			}
			pause *= 2
			time.Sleep(pause)
			got = g.relay.post(t, "/hooks/"+conchHook, "text/plain", "hello")
			if err := gateway.Wait(); err != nil {
				t.Fatal(err)
			}
			return got.Status != http.StatusOK, "the delivery is kept, and not answered"
		})
		if got.Status != http.StatusAccepted || string(got.Body) != "<ok>é</ok>" || got.Header.Get("Content-Type") != "text/xml" {
			t.Errorf("answered %d %s %q, want the gateway's reply", got.Status, got.Header.Get("Content-Type"), got.Body)
		}
	})
}

func TestOperatorSeesAConchGatewayByItsKeyID(t *testing.T) {
	t.Parallel()
	g := pairConch(t, newRelay(t))
	g.start(t)
	for _, command := range []string{"status", "doctor"} {
		out, _ := g.relay.command(command).CombinedOutput() // doctor misses the Gatekeeper
		if !strings.Contains(string(out), "key "+g.KeyID) {
			t.Errorf("%s says\n%s\nwant the key %s", command, out, g.KeyID)
		}
	}
}

// The deliveries and hooks of both computers go through a backup, to Redis, and back to a file.
func TestConchGatewayAndPullShareARelayThatMoves(t *testing.T) {
	t.Parallel()
	h := pairedHome(t, nil)
	path := h.addHook(t, "own")
	g := pairConch(t, h.relay, setupCode(t, h.run(t, "pair", "--show")))
	g.start(t)
	h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", "http://127.0.0.1:"+porttest.Reserved(t))
	var want []string
	sendToBoth := func(body string) {
		t.Helper()
		want = append(want, body)
		g.send(t, 200, "POST", "", body)
		if a := h.deliver(t, path+"/below", body); a.Status != http.StatusOK || h.depth(t) != len(want) {
			t.Errorf("%s: answered %d, and %d wait for pull; want 200 and %d", body, a.Status, h.depth(t), len(want))
		}
	}
	sendToBoth("before the backup")

	r, backup := h.relay, filepath.Join(t.TempDir(), "backup")
	mustRun(t, r.command("backup", backup))
	r.stop(t)
	r.Dir = t.TempDir()
	mustRun(t, r.command("restore", backup))
	r.start(t)
	sendToBoth("after the restore")
	r.stop(t)

	server, onFile := startRedis(t), r.Env
	mustRun(t, r.command("migrate", "--from", r.Dir, "--to", server.URL))
	r.Env = append(r.Env, onRedisAt(server.URL)...)
	r.start(t)
	sendToBoth("on Redis")
	r.stop(t)

	r.Env, r.Dir = onFile, t.TempDir()
	mustRun(t, r.command("migrate", "--from", server.URL, "--to", r.Dir))
	r.start(t)
	sendToBoth("in a file again")
	g.wantBodies(t, "drain", want...)
	if got := h.depth(t); got != len(want) {
		t.Errorf("%d deliveries wait for pull after the gateway has fetched its own, want %d", got, len(want))
	}
}
