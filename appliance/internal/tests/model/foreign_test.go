package model

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"uuid"
)

// foreign is a relay of another make, which ignores the headers of holdmail. It takes each envelope once. It keeps the
// envelope, or sends it back to the relay at which it was deposited.
type foreign struct {
	world     *world
	refuses   *user            // may be nil
	aliases   map[string]*user // which may be other people's at other relays
	sendsBack bool
	after     time.Duration // until it does so; with 0, before its answer

	returning sync.WaitGroup
	seen      sync.Map // of bodies
}

func (f *foreign) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if alias, ok := strings.CutPrefix(r.URL.Path, "/delivery-resolution/"); ok {
		fmt.Fprintf(w, `{"recipient_did":%q}`, f.aliases[alias].did)
		return
	}
	body, _ := io.ReadAll(r.Body)
	m := f.world.messageOf(string(body))
	to := m.to
	if m.alias != "" {
		to = []*user{f.aliases[m.alias]}
	}
	to = slices.DeleteFunc(slices.Clone(to), func(u *user) bool { return u == f.refuses })
	if len(to) == 0 {
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, `{"success":false,"code":"policy_rejected"}`)
		return
	}
	archive := strings.HasPrefix(r.URL.Path, "/archive")
	switch _, seen := f.seen.LoadOrStore(r.URL.Path+string(body), true); {
	case seen:
	case archive || !f.sendsBack:
		f.keep(string(body), to, archive)
	case f.after == 0:
		f.sendBack(r, body, m, to)
	default:
		f.returning.Go(func() {
			time.Sleep(f.after)
			f.sendBack(r, body, m, to)
		})
	}
	var ids []string
	for range to {
		ids = append(ids, uuid.NewV4().String())
	}
	code := cmp.Or(m.codeAfter(string(body)), "accepted")
	text, _ := json.Marshal(ids)
	fmt.Fprintf(w, `{"ids":%s,"success":true,"code":%q}`, text, code)
}

// sendBack keeps the envelope unless the other relay says that it has it for everybody.
func (f *foreign) sendBack(r *http.Request, body []byte, m *message, to []*user) {
	answer := f.world.call(m.origin, r.URL.Path, nil, body)
	if !accepted(answer) || !m.payload && idsIn(answer.Body.Bytes()) < len(m.to) || len(m.bodies) > 1 {
		f.keep(string(body), to, false)
	}
}

func (f *foreign) keep(body string, to []*user, archive bool) {
	for _, u := range to {
		f.world.found(body, u, foreignHost, archive)
	}
}

func idsIn(answer []byte) int {
	var parsed struct{ IDs []string }
	_ = json.Unmarshal(answer, &parsed) // without ids, nobody has the envelope
	return len(parsed.IDs)
}
