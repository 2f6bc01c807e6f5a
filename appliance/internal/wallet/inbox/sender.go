package inbox

import (
	"crypto/ecdh"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

const sendersFolder = "senders"

// keptSender is the file with the public keys of a sender.
type keptSender struct {
	DID       did.ID    `json:"did"`
	Agreement []keptKey `json:"keyAgreement"`
	Signing   []keptKey `json:"authentication"`
}

type keptKey struct {
	ID    string    `json:"id"`
	Curve did.Curve `json:"crv"`
	Point []byte    `json:"point"`
}

// KeepSender saves the keys with which an entry was opened. It then opens without a network, also after the sender has
// changed them. An entry may have several senders, because each forward has its own.
func (in Inbox) KeepSender(e Entry, sender did.Party) error {
	kept := keptSender{DID: sender.ID}
	for _, k := range sender.Agreement {
		if k.Key != nil {
			kept.Agreement = append(kept.Agreement, keptKey{k.ID, k.Curve, k.Key.Bytes()})
		}
	}
	for _, k := range sender.Signing {
		kept.Signing = append(kept.Signing, keptKey{k.ID, k.Key.Curve, []byte(k.Key.Point)})
	}
	text, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	if err := owned.MakeFolder(in.path(sendersFolder)); err != nil {
		return err
	}
	return owned.ReplaceFile(in.senderFile(e, sender.ID), text)
}

// Sender returns the keys that KeepSender has saved for an entry, if they belong to id.
func (in Inbox) Sender(e Entry, id did.ID) (sender did.Party, ok bool) {
	kept := readSender(in.senderFile(e, id))
	if kept.DID != id {
		return did.Party{}, false
	}
	sender.ID = id
	curves := map[did.Curve]ecdh.Curve{did.X25519: ecdh.X25519(), did.P256: ecdh.P256(), did.P384: ecdh.P384(), did.P521: ecdh.P521()}
	for _, k := range kept.Agreement {
		if curve, known := curves[k.Curve]; known {
			key, _ := curve.NewPublicKey(k.Point) // nil opens nothing
			sender.Agreement = append(sender.Agreement, did.AgreementKey{ID: k.ID, Curve: k.Curve, Key: key})
		}
	}
	for _, k := range kept.Signing {
		size := len(k.Point)
		if size == 32 && k.Curve == did.Ed25519 || size == 65 && k.Curve != did.Ed25519 {
			sender.Signing = append(sender.Signing, did.NamedKey{ID: k.ID, Key: did.Key{Curve: k.Curve, Point: string(k.Point)}})
		}
	}
	return sender, true
}

// senderFile returns the path of the keys of one sender. Only the first sender of an entry has the entry's name.
func (in Inbox) senderFile(e Entry, id did.ID) string {
	first := in.path(sendersFolder, e.ID)
	if kept := readSender(first); kept.DID == "" || kept.DID == id {
		return first
	}
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("%s-%x", first, sum[:8])
}

// readSender returns a sender without a DID if the file is missing or damaged.
func readSender(path string) (kept keptSender) {
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &kept) != nil {
		return keptSender{}
	}
	return kept
}
