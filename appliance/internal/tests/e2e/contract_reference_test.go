package e2e

import (
	"net/http"
	"testing"
)

// Clients of the reference relay compare these texts.
func TestRefusalsUseTheWordsOfTheReference(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	w := newWallet(t)
	packed := string(envelope(600, "x", w))
	for _, tt := range []struct {
		call   string
		change proof // nil removes a member
		status int
		want   string
	}{
		{"messages/fetch", proof{"challenge": "unknown"}, 401, "invalid or expired challenge"},
		{"messages/fetch", proof{"signature": newWallet(t).sign("x")}, 401, "signature verification failed"},
		{"messages/fetch", proof{"signature": nil}, 400, "did, challenge and signature are required"},
		{"messages/fetch", proof{"signature": ""}, 400, "did, challenge and signature are required"},
		{"messages/remove", proof{"ids": nil}, 400, "ids array is required"},
		{"messages/remove", proof{"ids": "x"}, 400, "ids array is required"},
		{"deliver", proof{"message": packed}, 400, "endpoint and message are required"},
		{"deliver", proof{"endpoint": "https://relay.example"}, 400, "endpoint and message are required"},
		{"deliver", proof{"endpoint": "relay.example", "message": packed}, 400, "invalid endpoint URL"},
		{"deliver", proof{"endpoint": "http://relay.example", "message": packed}, 400, "clearnet endpoint must use https"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			p := prove(t, r, w)
			for name, value := range tt.change {
				if p[name] = value; value == nil {
					delete(p, name)
				}
			}
			a := r.post(t, "/api/v1/"+tt.call, "application/json", string(p.json(t)))
			if said := wantRefusal(t, a, tt.status); said != tt.want {
				t.Errorf("%q, want %q", said, tt.want)
			}
		})
	}
}

func TestRemoveIgnoresWhatIsNotAnID(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	w := newWallet(t)
	var ids []string
	for _, text := range []string{"a", "b"} {
		id, err := r.deposit(envelope(600, text, w))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id...)
	}
	p := prove(t, r, w)
	p["ids"] = []any{1, ids[0], nil, map[string]any{"id": ids[1]}, []string{ids[1]}, true, ""}
	wantJSON(t, r.present(t, "remove", p), `{"removed":1}`)
	if left, err := r.fetch(w); err != nil || len(left) != 1 || left[0].ID != ids[1] {
		t.Errorf("left %v, %v; want the second message", left, err)
	}
}

func TestAnEmptySignatureLeavesTheChallengeValid(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	w := newWallet(t)
	p := prove(t, r, w)
	signature := p.text("signature")
	p["signature"] = ""
	wantRefusal(t, r.present(t, "fetch", p), http.StatusBadRequest)
	p["signature"] = signature
	wantJSON(t, r.present(t, "fetch", p), `{"messages":[]}`)
}

func TestSettingsThatStartTheReferenceStartTheRelay(t *testing.T) {
	t.Parallel()
	for setting, logged := range map[string]string{
		"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=2000000":             "ARCHON_DIDCOMM_UPLOAD_LIMIT (--upload-limit) is 2000000 instead of 5242880",
		"ARCHON_DIDCOMM_MAX_TOTAL_BYTES=1000000":                 "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES (--max-recipient-bytes) is 1000000 instead of 16777216",
		"ARCHON_DIDCOMM_UPLOAD_LIMIT=20mb":                       "HOLDMAIL_MEMORY_BUDGET (--memory-budget) is ",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=100":              "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE (--read-per-source) is 100 instead of 300",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=1000000": "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES (--deposit-per-source-bytes) is 1000000 instead of 16777216",
	} {
		startRelay(t, setting).logs(t, logged)
	}
}
