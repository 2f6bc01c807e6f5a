package didcrypt

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// FuzzOpen gives its input to Open as an envelope, as the protected header of one, and as the content of one.
func FuzzOpen(f *testing.F) {
	ann, bob := newPerson(f, "ann"), newPerson(f, "bob")
	// Each process of the fuzzer must make the same message, so it has no random id.
	plain := []byte(`{"type":"t","from":"` + ann.ID + `","to":["` + bob.ID + `"],"body":{"content":"hello"}}`)
	good := ann.authcrypt(f, plain, bob)
	edited(f, good, func(e *jwe) {
		header, err := fromBase64(e.Protected)
		check(f, err)
		f.Add(header)
	})
	f.Add(good)
	f.Add(anonymous(f, plain, bob))
	f.Add(ann.sign(plain, edDSA))
	f.Add([]byte(`{"type":"t","to":"","created_time":"1","attachments":[{"data":{"base64":"AA","json":{},"links":["a"]}}]}`))
	f.Fuzz(func(t *testing.T, input []byte) {
		asHeader := edited(t, good, func(e *jwe) { e.Protected = toBase64(input) })
		for _, envelope := range [][]byte{input, asHeader, anonymous(t, input, bob)} {
			o, err := bob.open(envelope)
			switch {
			case err != nil && (!isDocumented(err) || strings.ContainsFunc(err.Error(), unicode.IsControl)):
				t.Errorf("unexpected error %q", err)
			case (o.Sender == "") != (o.Proof == Unproved), o.Sender == ann.ID && string(o.Message.Body) != `{"content":"hello"}`:
				t.Errorf("a forgery opens: %+v", o)
			}
		}
	})
}

func isDocumented(err error) bool {
	_, ok := errors.AsType[*SenderError](err)
	return ok || slices.ContainsFunc([]error{ErrMalformed, ErrVersion1, ErrUnsupported, ErrNotForUs, ErrDecrypt, ErrFalseSender},
		func(kind error) bool { return errors.Is(err, kind) })
}
