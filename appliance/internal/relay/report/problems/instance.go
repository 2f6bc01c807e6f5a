package problems

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

const (
	// The name of an instance has a random part, a hyphen and a signature. It is as long as the id of a hook, and has no
	// other characters, because a proxy may let only such ids through.
	randomChars    = 10
	signatureBytes = 8

	maxEcho = 64 // bytes of the parameter check that an answer repeats
)

// Instance is one run of a relay, as the end of the calls that relaydoctor.Address makes.
//
// Such a call carries the name of the instance, which only the operator's socket tells. It is answered before any budget
// and any count. A name can reach a stranger, by a wrong address or a proxy's log, so a request with a name never gets to
// another call: it can store, fetch and cost nothing.
type Instance struct {
	name     string
	basePath string
	// setupCodes sign the name. Relays behind one address have the same codes, so each knows the checks of the others.
	setupCodes []string
}

// NewInstance returns an Instance with a random name. A relay without setup codes has no hooks.
func NewInstance(basePath string, setupCodes []string) *Instance {
	key := rand.Text()
	if len(setupCodes) > 0 {
		key = setupCodes[0]
	}
	return &Instance{name: signed(rand.Text()[:randomChars], key), basePath: basePath, setupCodes: setupCodes}
}

// Name returns the Instance of a status.Snapshot.
func (i *Instance) Name() string { return i.name }

func signed(random, key string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte("holdmail instance " + random))
	return random + "-" + base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:signatureBytes])
}

// knows reports whether name is the name of this instance, or of a relay with one of its setup codes.
func (i *Instance) knows(name string) bool {
	if len(name) != len(i.name) {
		return false
	}
	random, _, _ := strings.Cut(name, "-")
	is := func(other string) bool { return hmac.Equal([]byte(name), []byte(other)) }
	return is(i.name) || slices.ContainsFunc(i.setupCodes, func(code string) bool { return is(signed(random, code)) })
}

// AnswerChecks returns a handler that answers the checks, and passes all other requests to next.
func (i *Instance) AnswerChecks(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !i.answer(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// answer answers r if it is a check, and reports whether it is one. A check that a proxy has sent to another path gets 404.
func (i *Instance) answer(w http.ResponseWriter, r *http.Request) bool {
	name, path, echo := i.checkIn(r)
	if name == "" {
		return false
	}
	w.Header().Set("Cache-Control", "no-store")
	if api.HasBody(r) {
		w.Header().Set("Connection", "close") // the body is not read
	}
	isAt := func(route string) bool { return path == route || path == i.basePath+route }
	switch {
	case echo != "" && r.Method == http.MethodGet && isAt("/health"):
	case echo == "" && r.Method == http.MethodPost && isAt("/health"):
		echo = "health"
	case echo == "" && r.Method == http.MethodPost && isAt("/hooks") && len(i.setupCodes) > 0:
		echo = "hooks"
	default:
		_ = api.JSON(w, http.StatusNotFound, map[string]string{"error": verdict.NoSuchCall}) // fails if the client has gone
		return true
	}
	_ = api.JSON(w, http.StatusOK, struct {
		Check string `json:"check"`
		Self  bool   `json:"self"`
	}{echo, name == i.name})
	return true
}

// checkIn returns the name that r carries, and its path without the name. The name is "" unless r is a check. It ends the
// path, or is in the query beside a text for the answer to repeat.
func (i *Instance) checkIn(r *http.Request) (name, path, echo string) {
	path = strings.TrimRight(r.URL.Path, "/")
	if last := strings.LastIndexByte(path, '/'); last >= 0 && i.knows(path[last+1:]) {
		return path[last+1:], path[:last], ""
	}
	if !strings.Contains(r.URL.RawQuery, "check=") {
		return "", "", ""
	}
	query := r.URL.Query()
	if name, echo = query.Get("instance"), query.Get("check"); !i.knows(name) || echo == "" || len(echo) > maxEcho {
		return "", "", ""
	}
	return name, path, echo
}
