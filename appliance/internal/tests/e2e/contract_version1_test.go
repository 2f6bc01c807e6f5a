package e2e

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
)

func TestDIDCommV1IsRefusedByName(t *testing.T) {
	t.Parallel()
	r, home := startRelay(t), &homeComputer{Dir: t.TempDir()}
	header := `{"enc":"xchacha20poly1305_ietf","typ":"JWM/1.0","alg":"Anoncrypt","recipients":[{"encrypted_key":"AA==","header":{"kid":"GJ1S"}}]}`
	packed := `{"protected":"` + base64.URLEncoding.EncodeToString([]byte(header)) + `","iv":"AAAA","ciphertext":"AA==","tag":"AAA="}`
	for _, mediaType := range []string{"application/didcomm-envelope-enc", "application/ssi-agent-wire", "application/didcomm-encrypted+json"} {
		err := r.ask(http.MethodPost, "/didcomm", mediaType, []byte(packed), &struct{}{})
		if wantStatus(t, err, http.StatusBadRequest); err != nil && !strings.Contains(err.Error(), "DIDComm v1") {
			t.Errorf("%s: %v, want an answer that names DIDComm v1", mediaType, err)
		}
	}
	deposit := home.holdmail(binary, "deposit", r.URL)
	deposit.Stdin = strings.NewReader(packed)
	if out, err := deposit.CombinedOutput(); err == nil || !strings.Contains(string(out), "DIDComm v1") {
		t.Errorf("deposit: %v, %s; want a failure that names DIDComm v1", err, out)
	}
}
