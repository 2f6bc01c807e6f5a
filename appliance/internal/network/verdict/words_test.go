package verdict

import "testing"

func TestTextsThatOtherReleasesRecognizeStayUnchanged(t *testing.T) {
	for got, want := range map[string]string{
		NotEnvelope:  "not a DIDComm encrypted envelope",
		NoOwner:      "nobody can prove control of the recipient's DID",
		NotUTF8:      "body is not UTF-8",
		CutOff:       "body ended early",
		BadEncoding:  "content encoding is not one of ",
		NotUnicode:   "message is not Unicode text",
		NotBareDID:   "did is not a bare DID",
		NoEndpoint:   "endpoint and message are required",
		BadEndpoint:  "invalid endpoint URL",
		NotHTTPS:     "clearnet endpoint must use https",
		BadSignature: "signature verification failed",
		NoSuchCall:   "no such call",
		NotKept:      "this relay keeps mail only for the owners on its list",
		NotServed:    "this relay does this only for the owners on its list",
		OverLimit:    "body is over the limit of ",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
