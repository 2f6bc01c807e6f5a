package directory

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

// Change is a request to change a DID. Its action says which of the optional members it needs.
type Change struct {
	DID        string `json:"did"`
	Action     string `json:"action"`
	Signer     string `json:"signer_key_id"` // "root", or the id of a verification method
	Nonce      string `json:"nonce"`
	ValidUntil string `json:"valid_until"` // Unix milliseconds
	Signature  string `json:"signature,omitzero"`

	Document   jsontext.Value `json:"document,omitzero"`
	Method     jsontext.Value `json:"verification_method,omitzero"`
	Agreement  jsontext.Value `json:"key_agreement,omitzero"`
	Service    jsontext.Value `json:"service,omitzero"`
	ID         jsontext.Value `json:"id,omitzero"`
	Alias      string         `json:"alias,omitzero"`
	OldAlias   string         `json:"old_alias,omitzero"`
	NewAlias   string         `json:"new_alias,omitzero"`
	Device     string         `json:"device_id,omitzero"`
	NewDevice  string         `json:"new_device_id,omitzero"`
	NewRootKey string         `json:"new_root_pubkey,omitzero"`
}

func (c Change) signed() (Signed, error) {
	c.Signature = ""
	return canonical("openpayload:mutation:v1|", c)
}

// revokes reports whether a change only takes something away, such as a stolen key. It must work when the disk is full.
func (c Change) revokes() bool {
	return strings.HasPrefix(strings.ToLower(c.Action), "remove") ||
		slices.Contains([]string{"UpdateRootPubkey", "tombstone_device", "deactivate_did", "delete_did"}, c.Action)
}

// PreparedChange is a change that only lacks its signature.
type PreparedChange struct {
	DID     string `json:"did"`
	Action  string `json:"action"`
	Domain  string `json:"nonce_domain"`
	Request Change `json:"request"`
	Payload Signed `json:"payload_to_sign"`
	Version uint64 `json:"previous_version"`
}

// PrepareChange checks and completes a change.
func (d *Directory) PrepareChange(ctx context.Context, c Change) (p PreparedChange, err error) {
	c.Alias, c.OldAlias, c.NewAlias = normalAlias(c.Alias), normalAlias(c.OldAlias), normalAlias(c.NewAlias)
	c.Signer, c.ValidUntil, c.Signature = cmp.Or(c.Signer, "root"), cmp.Or(c.ValidUntil, d.newExpiry()), ""
	err = d.rehearse(ctx, func(tx *table.Tx) error {
		r, a, err := d.begin(tx, c)
		if err != nil {
			return err
		}
		c.Nonce = r.Nonce(a.domain)
		p = PreparedChange{DID: c.DID, Action: c.Action, Domain: a.domain, Request: c, Version: r.Version}
		return a.apply()
	})
	if err == nil {
		p.Payload, err = c.signed()
	}
	return p, err
}

// Change makes a change.
func (d *Directory) Change(ctx context.Context, c Change) (Signed, error) {
	signed, err := c.signed()
	if err != nil {
		return nil, err
	}
	update := d.Table.Update
	if c.revokes() {
		update = d.Table.Free
	}
	var changed *Record
	err = update(ctx, func(tx *table.Tx) error {
		r, a, err := d.begin(tx, c)
		if err != nil {
			return err
		}
		if err := r.authorize(signed, c.Signer, c.Signature, a.domain, c.Nonce); err != nil {
			return err
		}
		if err := a.apply(); err != nil {
			return err
		}
		r.Version++
		tx.Put(didRows+r.DID, r)
		changed = r
		return nil
	})
	if err == nil && changed.Deleted {
		d.Deleted(ctx, changed)
	}
	return signed, err
}

// begin returns the record that c is for, and what c does with it.
func (d *Directory) begin(tx *table.Tx, c Change) (*Record, action, error) {
	r, err := changeable(tx, c.DID)
	if err != nil {
		return nil, action{}, err
	}
	a, known := d.actions(tx, r, c)[c.Action]
	if !known {
		return nil, a, openpayload.InvalidRequest.Errorf("unknown action")
	}
	return r, a, d.checkExpiry(parseExpiry(c.ValidUntil))
}

// action is a kind of change.
type action struct {
	domain string // names the nonce that the action uses
	apply  func() error
}

// actions returns all kinds of changes by name.
func (d *Directory) actions(tx *table.Tx, r *Record, c Change) map[string]action {
	return map[string]action{
		"replace_document":         {DocumentNonce, func() error { return r.setDocument(c.Document) }},
		"AddVerificationMethod":    {DocumentNonce, func() error { return r.addEntry(methods, c.Method) }},
		"UpdateVerificationMethod": {DocumentNonce, func() error { return r.replaceEntry(methods, idOf(c.Method), c.Method) }},
		"RemoveVerificationMethod": {DocumentNonce, func() error { return r.replaceEntry(methods, idOf(c.ID)) }},
		"AddAuthentication":        {DocumentNonce, func() error { return r.addEntry(authentication, c.ID) }},
		"RemoveAuthentication":     {DocumentNonce, func() error { return r.replaceEntry(authentication, idOf(c.ID)) }},
		"AddKeyAgreement":          {DocumentNonce, func() error { return r.addEntry(agreements, c.Agreement) }},
		"UpdateKeyAgreement":       {DocumentNonce, func() error { return r.replaceEntry(agreements, idOf(c.Agreement), c.Agreement) }},
		"RemoveKeyAgreement":       {DocumentNonce, func() error { return r.replaceEntry(agreements, idOf(c.ID)) }},
		"AddService":               {DocumentNonce, func() error { return r.addEntry(services, c.Service) }},
		"UpdateService":            {DocumentNonce, func() error { return r.replaceEntry(services, idOf(c.Service), c.Service) }},
		"RemoveService":            {DocumentNonce, func() error { return r.replaceEntry(services, idOf(c.ID)) }},

		"add_alias":    {AliasNonce, func() error { return r.addAlias(tx, c.Alias) }},
		"update_alias": {AliasNonce, func() error { return cmp.Or(r.removeAlias(tx, c.OldAlias), r.addAlias(tx, c.NewAlias)) }},
		"remove_alias": {AliasNonce, func() error { return r.removeAlias(tx, c.Alias) }},

		"add_device":       {ControlNonce, func() error { return r.addDevice(c.Device, d.Now()) }},
		"update_device":    {ControlNonce, func() error { return r.renameDevice(c.Device, c.NewDevice) }},
		"tombstone_device": {ControlNonce, func() error { return r.tombstoneDevice(c.Device) }},
		"remove_device":    {ControlNonce, func() error { return r.removeDevice(c.Device) }},

		"UpdateRootPubkey": {RootKeyNonce, func() error { return r.setRootKey(c.NewRootKey) }},
		"deactivate_did":   {ControlNonce, func() error { r.Deactivated = true; return nil }},
		"delete_did":       {ControlNonce, func() error { d.delete(tx, r); return nil }},
	}
}

const maxAliases = 8 // a DID may have this many

var aliasForm = lazy.Regexp(`^[a-z0-9._-]{1,64}$`)

func normalAlias(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

func (r *Record) addAlias(tx *table.Tx, alias string) error {
	switch {
	case !aliasForm().MatchString(alias):
		return openpayload.InvalidAlias.Errorf("an alias has 1 to 64 characters: letters in lower case, digits, and . _ -")
	case len(r.Aliases) == maxAliases:
		return openpayload.InvalidAlias.Errorf("a DID has at most %d aliases", maxAliases)
	case tx.Get(aliasRows+alias, new(string)):
		return openpayload.AliasTaken.Errorf("this alias is taken")
	}
	tx.Put(aliasRows+alias, r.DID)
	r.Aliases = append(r.Aliases, alias)
	return nil
}

func (r *Record) removeAlias(tx *table.Tx, alias string) error {
	i := slices.Index(r.Aliases, alias)
	if i < 0 {
		return openpayload.NotFound.Errorf("the DID does not have this alias")
	}
	tx.Delete(aliasRows + alias)
	r.Aliases = slices.Delete(r.Aliases, i, i+1)
	return nil
}

const maxDevices = 10 // a DID may have this many

// Device is a label under which the owner of a DID fetches messages.
type Device struct {
	ID         string `json:"deviceId"`
	Tombstoned bool   `json:"tombstoned"`
	AddedAt    int64  `json:"addedAt"` // Unix milliseconds
}

// CheckDevice returns an error if the owner has blocked a device. Devices need not be registered.
func (r *Record) CheckDevice(id string) error {
	if i := r.device(id); i >= 0 && r.Devices[i].Tombstoned {
		return openpayload.NotAuthorized.Errorf("this device is tombstoned")
	}
	return nil
}

// device returns the index of a device, or -1.
func (r *Record) device(id string) int {
	return slices.IndexFunc(r.Devices, func(d Device) bool { return d.ID == id })
}

func (r *Record) checkNewDevice(id string) error {
	switch {
	case !fits(id, maxName) || strings.TrimSpace(id) == "":
		return openpayload.InvalidRequest.Errorf("the id of a device has 1 to %d bytes", maxName)
	case r.device(id) >= 0:
		return openpayload.EntryExists.Errorf("the DID has this device already")
	}
	return nil
}

// addDevice adds a device, or revives one that is tombstoned.
func (r *Record) addDevice(id string, now time.Time) error {
	r.Devices = slices.DeleteFunc(r.Devices, func(d Device) bool { return d.ID == id && d.Tombstoned })
	if err := r.checkNewDevice(id); err != nil {
		return err
	}
	if len(r.Devices) == maxDevices {
		return openpayload.InvalidRequest.Errorf("a DID has at most %d devices", maxDevices)
	}
	r.Devices = append(r.Devices, Device{ID: id, AddedAt: now.UnixMilli()})
	return nil
}

func (r *Record) renameDevice(id, to string) error {
	if err := r.checkNewDevice(to); err != nil {
		return err
	}
	return r.editDevice(id, func(i int) { r.Devices[i].ID = to })
}

func (r *Record) tombstoneDevice(id string) error {
	return r.editDevice(id, func(i int) { r.Devices[i].Tombstoned = true })
}

func (r *Record) removeDevice(id string) error {
	return r.editDevice(id, func(i int) { r.Devices = slices.Delete(r.Devices, i, i+1) })
}

func (r *Record) editDevice(id string, edit func(index int)) error {
	i := r.device(id)
	if i < 0 {
		return openpayload.NotFound.Errorf("the DID does not have this device")
	}
	edit(i)
	return nil
}

// list is the name of a list in a document.
type list string

const (
	methods        list = "verificationMethod"
	authentication list = "authentication"
	agreements     list = "keyAgreement"
	services       list = "service"
)

// idOf returns the id of an entry of a list, or "". An entry of authentication is only an id.
func idOf(entry jsontext.Value) string {
	var e struct {
		ID string `json:"id"`
	}
	if json.Unmarshal(entry, &e) != nil {
		_ = json.Unmarshal(entry, &e.ID)
	}
	return e.ID
}

// addEntry adds an entry at the end of a list.
func (r *Record) addEntry(to list, entry jsontext.Value) error {
	return r.editList(to, idOf(entry), func(entries []jsontext.Value, i int) ([]jsontext.Value, error) {
		if i >= 0 {
			return nil, openpayload.EntryExists.Errorf("%s has an entry with this id already", to)
		}
		return append(entries, entry), nil
	})
}

// replaceEntry replaces the entry with an id by another one, or removes it.
func (r *Record) replaceEntry(in list, id string, by ...jsontext.Value) error {
	return r.editList(in, id, func(entries []jsontext.Value, i int) ([]jsontext.Value, error) {
		if i < 0 {
			return nil, openpayload.NotFound.Errorf("%s has no entry with this id", in)
		}
		return slices.Replace(entries, i, i+1, by...), nil
	})
}

// editList replaces a list by the result of edit, which gets the index of the entry with this id, or -1.
func (r *Record) editList(name list, id string, edit func(entries []jsontext.Value, i int) ([]jsontext.Value, error)) error {
	if id == "" {
		return openpayload.InvalidRequest.Errorf("the request lacks the entry of %s, or its id", name)
	}
	d := r.Document
	members := map[list]jsontext.Value{name: jsontext.Value("[]")}
	var entries []jsontext.Value
	if err := json.Unmarshal(d.text, &members); err != nil {
		return err
	}
	if err := json.Unmarshal(members[name], &entries); err != nil {
		return err
	}
	entries, err := edit(entries, slices.IndexFunc(entries, func(e jsontext.Value) bool { return d.Expand(idOf(e)) == d.Expand(id) }))
	if err != nil {
		return err
	}
	if members[name], err = json.Marshal(entries); err != nil {
		return err
	}
	text, err := json.Marshal(members, json.Deterministic(true))
	if err != nil {
		return err
	}
	return r.setDocument(text)
}
