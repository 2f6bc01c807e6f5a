package directory

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
)

func TestChangeNeedsItsSignatureAndWorksOnce(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	c, _ := w.signedChange(ann, Change{Action: "add_alias", Alias: "ann"})
	for _, forge := range []func(*Change){
		func(c *Change) { c.Alias = "other" },
		func(c *Change) { c.Action = "delete_did" },
		func(c *Change) { c.Signer = "#root" },
		func(c *Change) { c.Nonce = "1" },
		func(c *Change) { *c, _ = w.signedChange(ann.withKeyOf(newOwner()), *c) },
	} {
		forged := c
		forge(&forged)
		w.want(w.submitChange(forged), openpayload.InvalidSignature)
	}
	w.want(w.submitChange(c), accepted)
	w.want(w.submitChange(c), openpayload.NonceMismatch)

	late, _ := w.signedChange(ann, Change{Action: "remove_alias", Alias: "ann"})
	w.pass(usualValidity)
	w.want(w.submitChange(late), openpayload.RequestExpired)
	if r := w.record(ann); r.Version != 2 || r.Nonce(AliasNonce) != "1" {
		t.Errorf("version %d and nonce %s after one change, want 2 and 1", r.Version, r.Nonce(AliasNonce))
	}
}

func TestEachKindOfChangeHasItsOwnNonce(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	alias, _ := w.signedChange(ann, Change{Action: "add_alias", Alias: "a"})
	otherAlias, _ := w.signedChange(ann, Change{Action: "add_alias", Alias: "b"})
	device, _ := w.signedChange(ann, Change{Action: "add_device", Device: "phone"})
	w.want(w.submitChange(alias), accepted)
	w.want(w.submitChange(device), accepted)
	w.want(w.submitChange(otherAlias), openpayload.NonceMismatch)
}

func TestKeysSignFromTheirAdditionToTheirRemoval(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	second := ann.withKeyOf(newOwner())
	bySecond := func(device string) error {
		return w.change(second, Change{Action: "add_device", Device: device, Signer: ann.did + "#second"})
	}
	w.want(bySecond("a"), openpayload.InvalidSignature)
	w.want(w.change(ann, Change{Action: "AddVerificationMethod", Method: second.method("#second")}), accepted)
	w.want(bySecond("a"), accepted)
	w.want(w.change(ann, Change{Action: "RemoveVerificationMethod", ID: jsontext.Value(`"#second"`)}), accepted)
	w.want(bySecond("b"), openpayload.InvalidSignature)

	w.want(w.change(ann, Change{Action: "UpdateRootPubkey", NewRootKey: second.publicKey()}), accepted)
	w.want(w.change(ann, Change{Action: "add_device", Device: "b"}), openpayload.InvalidSignature)
	w.want(w.change(second, Change{Action: "add_device", Device: "b"}), accepted)
	if document, err := w.Resolve(t.Context(), did.ID(ann.did)); err != nil || document.SigningKey.RawMultibase() != second.publicKey() {
		t.Errorf("Resolve returns %v, %v; want the new root key", document, err)
	}
}

func TestEditsOfListsKeepTheRestOfTheDocument(t *testing.T) {
	w, ann := newWorld(t), newOwner()
	w.want(w.submitRegistration(w.signedRegistration(ann, ann.registration(`,"note":1.50`))), accepted)
	at := func(url string) jsontext.Value { return jsontext.Value(service("#a", `,"serviceEndpoint":"`+url+`"`)) }
	for _, step := range []struct {
		change Change
		want   openpayload.Code
	}{
		{Change{Action: "UpdateService", Service: at("https://old.example")}, openpayload.NotFound},
		{Change{Action: "AddService", Service: at("https://old.example")}, accepted},
		{Change{Action: "AddService", Service: at("https://new.example")}, openpayload.EntryExists},
		{Change{Action: "UpdateService", Service: at("https://new.example")}, accepted},
		{Change{Action: "AddService"}, openpayload.InvalidRequest},
		{Change{Action: "AddAuthentication", ID: jsontext.Value(`"#missing"`)}, openpayload.InvalidDocument},
		{Change{Action: "RemoveVerificationMethod", ID: jsontext.Value(`"#root"`)}, openpayload.InvalidDocument},
		{Change{Action: "replace_document"}, openpayload.InvalidDocument},
		{Change{Action: "rename"}, openpayload.InvalidRequest},
	} {
		w.want(w.change(ann, step.change), step.want)
	}
	got := string(w.record(ann).Document.text)
	if !strings.Contains(got, `"note":1.50`) || !strings.Contains(got, "new.example") || strings.Contains(got, "old.example") {
		t.Errorf("the document is %s, want the note and only the new service", got)
	}
}

func TestAliasLeadsToOneDID(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	w.want(w.change(ann, Change{Action: "add_alias", Alias: " Team "}), accepted)
	w.want(w.change(bob, Change{Action: "add_alias", Alias: "bob"}), accepted)
	w.want(w.change(bob, Change{Action: "add_alias", Alias: "TEAM"}), openpayload.AliasTaken)
	w.want(w.change(bob, Change{Action: "remove_alias", Alias: "team"}), openpayload.NotFound)
	w.want(w.change(bob, Change{Action: "add_alias", Alias: "a@b"}), openpayload.InvalidAlias)
	w.want(w.change(bob, Change{Action: "update_alias", OldAlias: "bob", NewAlias: "team"}), openpayload.AliasTaken)
	w.want(w.reach("bob"), accepted)

	w.want(w.change(ann, Change{Action: "update_alias", OldAlias: "team", NewAlias: "ann"}), accepted)
	w.want(w.change(bob, Change{Action: "add_alias", Alias: "team"}), accepted)
	for alias, want := range map[string]owner{"Team": bob, "ann": ann} {
		if to, err := w.Recipient(t.Context(), alias); err != nil || to.DID != want.did {
			t.Errorf("%s leads to %+v, %v; want %s", alias, to.Record, err, want.did)
		}
	}
}

func TestOnlyOneOfManyGetsAnAlias(t *testing.T) {
	w := newWorld(t)
	changes := make([]Change, 8)
	for i := range changes {
		changes[i], _ = w.signedChange(w.registered(), Change{Action: "add_alias", Alias: "team"})
	}
	codes := make([]openpayload.Code, len(changes))
	var g sync.WaitGroup
	for i, c := range changes {
		g.Go(func() { codes[i] = openpayload.CodeOf(w.submitChange(c)) })
	}
	g.Wait()
	slices.Sort(codes)
	if want := append([]openpayload.Code{accepted}, slices.Repeat([]openpayload.Code{openpayload.AliasTaken}, 7)...); !slices.Equal(codes, want) {
		t.Errorf("codes %q, want %q", codes, want)
	}
}

func TestAliasesAndDevicesAreLimited(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	for i := range maxAliases {
		w.want(w.change(ann, Change{Action: "add_alias", Alias: fmt.Sprint(i)}), accepted)
	}
	w.want(w.change(ann, Change{Action: "add_alias", Alias: "more"}), openpayload.InvalidAlias)
	w.want(w.change(ann, Change{Action: "update_alias", OldAlias: "0", NewAlias: "other"}), accepted)
	for i := range maxDevices {
		w.want(w.change(ann, Change{Action: "add_device", Device: fmt.Sprint(i)}), accepted)
	}
	w.want(w.change(ann, Change{Action: "add_device", Device: "more"}), openpayload.InvalidRequest)
	w.want(w.change(ann, Change{Action: "update_device", Device: "0", NewDevice: "1"}), openpayload.EntryExists)
}

func TestTombstonedDeviceIsBlockedUntilItIsAddedAgain(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	w.want(w.change(ann, Change{Action: "tombstone_device", Device: "phone"}), openpayload.NotFound)
	w.want(w.change(ann, Change{Action: "add_device", Device: "phone"}), accepted)
	w.want(w.change(ann, Change{Action: "tombstone_device", Device: "phone"}), accepted)
	w.want(w.record(ann).CheckDevice("phone"), openpayload.NotAuthorized)
	w.want(w.record(ann).CheckDevice("laptop"), accepted)
	w.want(w.change(ann, Change{Action: "add_device", Device: "phone"}), accepted)
	w.want(w.record(ann).CheckDevice("phone"), accepted)
}

func TestTargets(t *testing.T) {
	w := newWorld(t)
	ann, unlisted := w.registered(), w.registered()
	w.want(w.named(ann, "work"), accepted)
	w.Serves = func(id did.ID) bool { return string(id) == ann.did }
	for target, want := range map[string]openpayload.Code{
		ann.did: accepted, ann.did + "@Work.": accepted, ann.did + "@home": openpayload.PersonaNotActive,
		unlisted.did: openpayload.RecipientNotFound, newOwner().did: openpayload.RecipientNotFound, "nobody@work": openpayload.RecipientNotFound,
		"": openpayload.InvalidTarget, ann.did + "@": openpayload.InvalidTarget, ann.did + "@a@b": openpayload.InvalidTarget,
		ann.did + "#root": openpayload.InvalidTarget, "did:web:example.com": openpayload.InvalidTarget,
	} {
		if err := w.reach(target); openpayload.CodeOf(err) != want {
			t.Errorf("%q: %v, want the code %q", target, err, want)
		}
	}
}
