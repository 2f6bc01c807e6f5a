package statuspage

import (
	_ "embed" // for page.html
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/status"
)

//go:embed page.html
var document string

// state is what the page shows.
type state struct {
	Status   status.Snapshot  `json:"status"`
	Findings []doctor.Finding `json:"findings"`
	Senders  senders          `json:"senders"`
}

// senders is the address that the owner gives to others.
type senders struct {
	URL   string  `json:"url,omitempty"`
	Reach string  `json:"reach,omitempty"`
	QR    *qrCode `json:"qr,omitempty"`
}

func sendersOf(s status.Snapshot) senders {
	a := status.ForSenders(s.Addresses)
	if a.URL == "" {
		return senders{}
	}
	return senders{a.URL, strings.Replace(a.Reach(), a.URL, "this address", 1), encodeQR(a.URL)}
}

// handler returns what answers the browser.
func (s *Server) handler() http.Handler {
	return s.page.Handler(map[string]http.HandlerFunc{"GET /state": s.sendState})
}

func (s *Server) sendState(w http.ResponseWriter, r *http.Request) {
	snapshot := s.options.Status(r.Context())
	snapshot.Problems = problems.Of(snapshot)
	findings := slices.DeleteFunc(relaydoctor.Check(snapshot), doctor.Finding.Wrong)
	if s.options.Hints != nil {
		findings = append(findings, s.options.Hints()...)
	}
	for _, p := range snapshot.Problems {
		findings = append(findings, doctor.Finding{Kind: p.Kind, Subject: p.Subject, Text: p.Text, Do: p.Remedy})
	}
	s.page.SendJSON(w, state{snapshot, findings, sendersOf(snapshot)})
}
