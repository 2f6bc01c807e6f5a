package signature

import (
	"crypto"
	"crypto/hmac"
	_ "crypto/sha512" // for crypto.SHA512; other files import the other hashes
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

const (
	hmacName = "hmac"
	// maxSignatures is how many signatures the header of hmac: may have.
	maxSignatures = 32
)

// hmacSender returns the sender that has an HMAC of the body alone in a header.
func hmacSender(header string) (Sender, error) {
	header, err := chosenHeader(header, "hmac:", "hmac:X-Signature")
	if err != nil {
		return Sender{}, err
	}
	return Sender{
		Name: hmacName + ":" + header, keys: plainKeys, hmacHeader: header, check: Sender.checkHMAC,
		read:    readNothing,
		signNew: form{hash: crypto.SHA256, encoding: encodings()[0]}.signer(header),
	}, nil
}

// readNothing is the read of a sender that has its own check, and no time that tells when a request was sent.
func readNothing(webhook.Request) (claim, error) { return claim{}, ErrWrong }

// encoding is a way to write a MAC as text.
type encoding struct {
	encode func([]byte) string
	decode func(string) ([]byte, error)
}

// encodings returns the most restrictive encodings first, because a text in hex is also one in base64.
func encodings() []encoding {
	all := []encoding{
		{hex.EncodeToString, hex.DecodeString},
		{func(b []byte) string { return strings.ToUpper(hex.EncodeToString(b)) }, hex.DecodeString},
	}
	for _, e := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding, base64.RawStdEncoding, base64.RawURLEncoding} {
		all = append(all, encoding{e.EncodeToString, e.DecodeString})
	}
	return all
}

// form is how a sender computes and writes its signature.
type form struct {
	prefix string
	hash   crypto.Hash
	encoding
}

func (f form) signer(header string) firstSigner {
	return func(r *webhook.Request, _ string, keys [][]byte, _ time.Time) {
		r.Headers = append(r.Headers, [2]string{header, f.prefix + f.encode(mac(f.hash.New, keys[0], [][]byte{r.Body}))})
	}
}

// reading is one way to understand a signature.
type reading struct {
	form
	mac []byte
}

// readingsOf returns each way to split a signature into a prefix and a MAC, the most likely first. There may be several,
// because nothing marks the end of a prefix.
func readingsOf(text string) (all []reading) {
	for _, e := range encodings() {
		for _, hash := range []crypto.Hash{crypto.SHA512, crypto.SHA256, crypto.SHA1} {
			start := max(0, len(text)-len(e.encode(make([]byte, hash.Size()))))
			if sum, err := e.decode(text[start:]); err == nil && len(sum) == hash.Size() && e.encode(sum) == text[start:] {
				all = append(all, reading{form{text[:start], hash, e}, sum})
			}
		}
	}
	return all
}

// readings returns the readings of all signatures of a request. It returns at least one, or an error.
func (s Sender) readings(r webhook.Request) (all []reading, err error) {
	value, err := header(r, s.hmacHeader)
	if err != nil {
		return nil, err
	}
	if strings.Count(value, ",") >= maxSignatures {
		return nil, fmt.Errorf("its %s has more than %d signatures", s.hmacHeader, maxSignatures)
	}
	for text := range strings.SplitSeq(value, ",") {
		all = append(all, readingsOf(strings.TrimSpace(text))...)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("its %s has no HMAC with SHA-256, SHA-512 or SHA-1, in hex or base64", s.hmacHeader)
	}
	return all, nil
}

// validForm returns the form of a signature that one of the secrets has made for a body. It reads the body at most once
// for each secret and hash.
func validForm(readings []reading, body []byte, secrets []string) (f form, found bool) {
	for _, secret := range secrets {
		sums := map[crypto.Hash][]byte{}
		for _, r := range readings {
			if sums[r.hash] == nil {
				sums[r.hash] = mac(r.hash.New, []byte(secret), [][]byte{body})
			}
			if secret != "" && hmac.Equal(r.mac, sums[r.hash]) {
				return r.form, true
			}
		}
	}
	return form{}, false
}

// checkHMAC is Check for hmac:.
func (s Sender) checkHMAC(a Arrival, secrets []string) (Proof, error) {
	r := a.Request
	readings, err := s.readings(r)
	if err != nil {
		return Proof{}, err
	}
	if _, found := validForm(readings, r.Body, secrets); !found {
		return Proof{}, ErrWrong
	}
	return Proof{Signed: [][]byte{r.Body}}, nil
}

// Like returns a sender whose Imitate signs in the form of a request that has passed Check. It returns s if the sender has
// only one form, or the request has no signature.
func (s Sender) Like(model webhook.Request, secrets []string) Sender {
	readings, err := s.readings(model)
	if s.hmacHeader == "" || err != nil {
		return s
	}
	f, found := validForm(readings, model.Body, secrets)
	if !found { // the secret has been replaced since
		f = readings[0].form
	}
	s.signNew = f.signer(s.hmacHeader)
	return s
}
