package signature

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

func sumOf(h func() hash.Hash, secret, body string) []byte {
	return mac(h, []byte(secret), [][]byte{[]byte(body)})
}

func checkHMAC(value, body string, secrets ...string) error {
	s, _ := Of("hmac:X-Mac")
	_, err := s.Check(Arrival{Request: request(body, "X-Mac", value)}, secrets)
	return err
}

// imitateHMAC returns the signature of a test event with the body "test".
func imitateHMAC(t *testing.T, model webhook.Request, secret string) string {
	t.Helper()
	s, _ := Of("hmac:X-Mac")
	r, err := s.Like(model, []string{secret}).Imitate(Event{Body: []byte("test")}, secret, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(r.Values("X-Mac"), "\n")
}

func TestEachFormOfAnHMACPassesAndIsCopied(t *testing.T) {
	for name, encode := range map[string]func([]byte) string{
		"hex": hex.EncodeToString, "HEX": func(b []byte) string { return fmt.Sprintf("%X", b) },
		"base64": base64.StdEncoding.EncodeToString, "unpadded": base64.RawStdEncoding.EncodeToString,
	} {
		for _, h := range []func() hash.Hash{sha1.New, sha256.New, sha512.New} {
			for _, prefix := range []string{"", "sha256=", "v1=", "HMAC ", "sha1:", "sha512-", "v0", "a=b;c="} {
				value := prefix + encode(sumOf(h, "old", "body"))
				if err := checkHMAC(value, "body", "new", "old"); err != nil {
					t.Errorf("%s %s: %v", name, value, err)
				}
				if bySecret, byBody := checkHMAC(value, "body", "new"), checkHMAC(value, "Body", "old"); !errors.Is(bySecret, ErrWrong) || !errors.Is(byBody, ErrWrong) {
					t.Errorf("%s %s: got %v for another secret and %v for another body, want %v", name, value, bySecret, byBody, ErrWrong)
				}
				for _, secret := range []string{"old", "new"} {
					if got, want := imitateHMAC(t, request("body", "X-Mac", value), secret), prefix+encode(sumOf(h, secret, "test")); got != want {
						t.Errorf("after %s %s, a test with the %s secret has %s, want %s", name, value, secret, got, want)
					}
				}
			}
		}
	}
}

func TestOneSignatureInTheHeaderOfAnHMACMustMatch(t *testing.T) {
	sum := sumOf(sha512.New, "key", "body")
	right, other := fmt.Sprintf("%x", sum), fmt.Sprintf("sha1=%x", sumOf(sha1.New, "other", "body"))
	for value, want := range map[string]string{
		right + "," + other:                       "",
		other + " , " + right + " ,":              "",
		base64.RawURLEncoding.EncodeToString(sum): "",
		other + "," + other:                       "does not match",
		right[:64]:                                "does not match",
		right[64:]:                                "does not match",
		right + "00":                              "does not match",
		"key":                                     "has no HMAC",
		"sha256=":                                 "has no HMAC",
		"":                                        "lacks the header X-Mac",

		strings.Repeat(other+",", maxSignatures-1) + right: "",
		strings.Repeat(other+",", maxSignatures) + right:   "more than 32 signatures",
	} {
		err := checkHMAC(value, "body", "key")
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.150q: got %v, want %q", value, err, want)
		}
	}
	if err := checkHMAC(fmt.Sprintf("%x", sumOf(sha256.New, "", "body")), "body", ""); err == nil {
		t.Error("an empty secret passes")
	}
}

func TestATestCopiesTheSignatureThatMatches(t *testing.T) {
	several := request("body", "X-Mac", fmt.Sprintf("v0=%x, v1=%x", sumOf(sha1.New, "other", "body"), sumOf(sha512.New, "key", "body")))
	if got, want := imitateHMAC(t, several, "key"), fmt.Sprintf("v1=%x", sumOf(sha512.New, "key", "test")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := imitateHMAC(t, webhook.Request{}, "key"), fmt.Sprintf("%x", sumOf(sha256.New, "key", "test")); got != want {
		t.Errorf("without a model: got %s, want %s", got, want)
	}
}
