package directory

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Document is a DID document. Its JSON is what its owner has sent, with all members that have no meaning here.
type Document struct {
	content
	text jsontext.Value
}

// content is the part of a document that has a meaning here.
type content struct {
	ID             string    `json:"id"`
	Methods        []Key     `json:"verificationMethod"`
	Authentication []string  `json:"authentication"`
	Agreements     []Key     `json:"keyAgreement"`
	Services       []Service `json:"service"`
}

// Key is a verification method, or a key that senders encrypt for.
type Key struct {
	ID         string `json:"id"`
	Type       string `json:"type"`
	Controller string `json:"controller"`
	Multibase  string `json:"publicKeyMultibase"`
}

// Service is a relay, a cache or an archive of a DID.
type Service struct {
	ID            string    `json:"id"`
	Type          string    `json:"type"`
	Endpoints     endpoints `json:"serviceEndpoint"`
	Authorization []string  `json:"authorization"` // keys that may read
	Priority      *uint32   `json:"priority"`      // the smallest is first
}

// URLs returns the base URLs of the service, without a trailing slash.
func (s Service) URLs() (urls []string) {
	for _, e := range s.Endpoints {
		e = strings.TrimRight(e, "/")
		if s.Type == policy.RelayService {
			e = strings.TrimSuffix(e, openpayload.RelayPath)
		}
		urls = append(urls, e)
	}
	return urls
}

// endpoints are a list of strings in JSON, or a single one.
type endpoints []string

// UnmarshalJSON implements json.Unmarshaler.
func (e *endpoints) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return json.Unmarshal(text, (*[]string)(e))
}

// MarshalJSON implements json.Marshaler.
func (d Document) MarshalJSON() ([]byte, error) { return d.text, nil }

// UnmarshalJSON implements json.Unmarshaler.
func (d *Document) UnmarshalJSON(text []byte) error {
	*d = Document{text: bytes.Clone(text)}
	return cmp.Or(d.text.Compact(), json.Unmarshal(text, &d.content))
}

// Expand returns the full form of a reference, which may be a fragment such as "#root".
func (d Document) Expand(reference string) string {
	if strings.HasPrefix(reference, "#") {
		return d.ID + reference
	}
	return reference
}

// Lists reports whether one of the references means the same as id.
func (d Document) Lists(references []string, id string) bool {
	return slices.ContainsFunc(references, func(r string) bool { return d.Expand(r) == d.Expand(id) })
}

// SigningKey returns the key of an Ed25519 verification method, or "".
func (d Document) SigningKey(id string) string {
	for _, k := range d.Methods {
		if d.Expand(k.ID) == d.Expand(id) && k.Type == "Ed25519VerificationKey2020" {
			return k.Multibase
		}
	}
	return ""
}

// EncryptionKey returns the key that senders encrypt for, with its full id.
func (d Document) EncryptionKey() (Key, error) {
	for _, k := range d.Agreements {
		if strings.HasPrefix(k.Type, "X25519") {
			k.ID = d.Expand(k.ID)
			return k, nil
		}
	}
	return Key{}, openpayload.RecipientKeyMissing.Errorf("the document of the recipient has no X25519 key in keyAgreement")
}

// URLsOf returns the URLs of all services of a type, by priority and then in the order of the document.
func (d Document) URLsOf(serviceType string) (urls []string) {
	rank := func(s Service) int64 {
		if s.Priority == nil {
			return math.MaxInt64
		}
		return int64(*s.Priority)
	}
	for _, s := range slices.SortedStableFunc(slices.Values(d.Services), func(a, b Service) int { return cmp.Compare(rank(a), rank(b)) }) {
		if s.Type == serviceType {
			urls = append(urls, s.URLs()...)
		}
	}
	return urls
}

// Limits of a document.
const (
	maxDocument       = 16 << 10 // bytes
	maxKeys           = 5        // a document may have this many of each kind
	maxAuthentication = 4
	maxServices       = 4
	maxEndpoints      = 5   // a service may have this many
	maxAuthorization  = 8   // a service may have this many
	maxName           = 64  // bytes of a type, or of an id without its DID
	maxText           = 128 // bytes of a URL or a key
)

// setDocument replaces the document, if text is a valid one for the DID.
func (r *Record) setDocument(text []byte) error {
	var d Document
	switch err := d.UnmarshalJSON(text); {
	case err != nil:
		return openpayload.InvalidDocument.Errorf("the document is missing, or one of its members has the wrong type")
	case d.ID != r.DID:
		return openpayload.InvalidDocument.Errorf("the id of the document must be the DID")
	case len(d.text) > maxDocument:
		return openpayload.InvalidDocument.Errorf("a document has at most %d bytes", maxDocument)
	}
	if err := cmp.Or(d.checkKeys(methods, d.Methods), d.checkKeys(agreements, d.Agreements), d.checkAuthentication(), d.checkServices()); err != nil {
		return err
	}
	r.Document = d
	return nil
}

// fits reports whether a text has 1 to most bytes, and no control characters.
func fits(text string, most int) bool {
	return text != "" && len(text) <= most && !strings.ContainsFunc(text, unicode.IsControl)
}

// checkIDs checks the ids in one list.
func (d Document) checkIDs(of list, ids []string, most int) error {
	if len(ids) > most {
		return openpayload.InvalidDocument.Errorf("%s has at most %d entries", of, most)
	}
	for i, id := range ids {
		if !fits(strings.TrimPrefix(id, d.ID), maxName) || d.Lists(ids[:i], id) {
			return openpayload.InvalidDocument.Errorf("each entry of %s needs an id of its own, of at most %d bytes after the DID", of, maxName)
		}
	}
	return nil
}

func idsOf(keys []Key) (ids []string) {
	for _, k := range keys {
		ids = append(ids, k.ID)
	}
	return ids
}

func (d Document) checkKeys(of list, keys []Key) error {
	for _, k := range keys {
		if !fits(k.Type, maxName) || !fits(k.Multibase, maxText) || k.Controller != d.ID {
			return openpayload.InvalidDocument.Errorf("each entry of %s needs a type, a publicKeyMultibase, and the DID as its controller", of)
		}
	}
	return d.checkIDs(of, idsOf(keys), maxKeys)
}

func (d Document) checkAuthentication() error {
	if err := d.checkIDs(authentication, d.Authentication, maxAuthentication); err != nil {
		return err
	}
	for _, id := range d.Authentication {
		if !d.Lists(idsOf(d.Methods), id) {
			return openpayload.InvalidDocument.Errorf("each entry of %s must name an entry of %s", authentication, methods)
		}
	}
	return nil
}

func (d Document) checkServices() error {
	var ids []string
	for _, s := range d.Services {
		unfit := slices.ContainsFunc(s.Endpoints, func(url string) bool { return !fits(url, maxText) })
		if !fits(s.Type, maxName) || len(s.Endpoints) == 0 || len(s.Endpoints) > maxEndpoints || unfit {
			return openpayload.InvalidDocument.Errorf("each service needs a type, and 1 to %d endpoints of at most %d bytes", maxEndpoints, maxText)
		}
		if err := d.checkIDs("authorization", s.Authorization, maxAuthorization); err != nil {
			return err
		}
		ids = append(ids, s.ID)
	}
	return d.checkIDs(services, ids, maxServices)
}
