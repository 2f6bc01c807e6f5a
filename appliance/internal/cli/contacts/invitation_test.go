package contacts

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

const invitationOfCID = `{"type":"https://didcomm.org/out-of-band/2.0/invitation","from":"` + cid + `","body":{"goal":"¿¿??>>~~ "}}`

func linkWith(message string) string {
	return "https://a.example/?_oob=" + base64.RawURLEncoding.EncodeToString([]byte(message))
}

func TestALinkGivesTheDIDOfItsSender(t *testing.T) {
	link := linkWith(invitationOfCID)
	standard := base64.StdEncoding.EncodeToString([]byte(invitationOfCID + " "))
	if !strings.ContainsAny(standard, "+/") || !strings.HasSuffix(standard, "=") {
		t.Fatalf("%s does not differ from base64url", standard)
	}
	for _, text := range []string{
		link, "<" + link + ">", `"` + link + `".`, link + ".", wrap(link, "\r\n> "), link + "&lang=de#top", strings.Replace(link, "?", "?a=b&", 1),
		"didcomm://?_oob=" + standard, "Https://a.example?_oob=" + strings.NewReplacer("=", "%3D", "+", "%2B", "/", "%2F").Replace(standard),
		did.ID(cid).Invitation("http://a.example/didcomm"),
	} {
		if id, warning, err := ParseDID(text); id != cid || warning != "" || err != nil || !IsDID(text) {
			t.Errorf("ParseDID(%q) = %q, %q, %v; want %s", text, id, warning, err, cid)
		}
	}
	if c, err := parse("Aunt May " + link + " private"); c != (Contact{"Aunt May", cid, true}) {
		t.Errorf("a line of the file with a link gives %v, %v", c, err)
	}
}

func TestALinkWithoutAUsableDIDSaysWhy(t *testing.T) {
	from := func(sender string) string { return linkWith(strings.Replace(invitationOfCID, cid, sender, 1)) }
	for text, want := range map[string]string{
		linkWith(invitationOfCID)[:150]:  "cut off",
		"https://a.example/?_oob=":       "cut off",
		"https://a.example/?_oob=%zz":    "cut off",
		linkWith(`[]`):                   "damaged",
		"https://a.example/?_oobid=5f0e": "does not fetch",
		linkWith(`{"@type":"https://didcomm.org/out-of-band/1.1/invitation"}`): "DIDComm v2",
		from(""):             "not a valid DID",
		from(cid + "#key-1"): "not a valid DID",
		from(`ann\u001b[2J`): `"ann\x1b[2J"`,
		from(linkWith("{}")): "not a valid DID",
		from(address + "="):  "padding",
		linkWith(invitationOfCID + strings.Repeat(" ", maxInvitation)): "more than",
	} {
		if id, _, err := ParseDID(text); id != "" || !errors.Is(err, ErrInvitation) || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseDID(%.200q) = %q, %v; want ErrInvitation with %q", text, id, err, want)
		}
	}
}

func TestAnOrdinaryURLOrASentenceIsNoInvitation(t *testing.T) {
	for _, text := range []string{"https://a.example/didcomm", "https://a.example/?not_oob=1", "Look: " + linkWith(invitationOfCID), "ann"} {
		if IsDID(text) {
			t.Errorf("%q counts as a DID", text)
		}
	}
}
