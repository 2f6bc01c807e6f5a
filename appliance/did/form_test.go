package did_test

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestCheckFormFindsADIDThatIsCutOrExtended(t *testing.T) {
	for _, id := range []did.ID{
		"did:key:zQ3shVc2UkAfJCdc1TR8E66J85h48P43r93q8jGPkPpjF9Ef9", "did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp",
		"did:key:z6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p", "did:key:z82Lm1MpAkeJcix9K8TMiLd5NMAhnwkjjCBeWHXyu3U4oT2MVJJKXkcVBgjGhnLBn2Kaau9",
		jwkExample, jwkEncryptionExample, peer0, peer2, peer2first, peer4short, "did:peer:3" + peer4short[len("did:peer:4"):], peer4Of(`{"authentication":[]}`),
	} {
		if err := id.CheckForm(); err != nil {
			t.Errorf("%s: %v", id, err)
		}
		for _, wrong := range []did.ID{id[:len(id)-2], id[:20] + id[21:], id + "abc", id + "."} {
			if err := wrong.CheckForm(); err == nil || !strings.Contains(err.Error(), "did:"+id.Method()+" is mistyped") {
				t.Errorf("%s: error is %v", wrong, err)
			}
		}
	}
}

func TestCheckFormOfOtherMethods(t *testing.T) {
	for id, valid := range map[did.ID]bool{
		"did:cid:ann": true, "did:example:1": true, "did:web:me.example": true, "did:web:localhost%3A8443:a": true,
		"did:web:me..example": false, "did:web:me.example%3A0": false, "did:peer:9": false, "did:peer:2": false, "did:key:z": false, "did:jwk:e30": false,
	} {
		if err := id.CheckForm(); (err == nil) != valid {
			t.Errorf("%s: error is %v, want valid = %v", id, err, valid)
		}
	}
}
