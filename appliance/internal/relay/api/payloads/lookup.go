package payloads

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/policy"
)

// registrationStatus answers 200 for a missing DID too, because the tool waits for that after a deletion.
func (a *API) registrationStatus(w http.ResponseWriter, r *http.Request) error {
	answer := object{"did": r.PathValue("did"), "registration_status": "missing", "version": 0}
	switch found, err := a.Directory.Find(r.Context(), r.PathValue("did")); {
	case err == nil:
		answer["registration_status"], answer["version"] = "confirmed", found.Version
	case openpayload.CodeOf(err) != openpayload.DIDNotFound:
		return err
	}
	return api.JSON(w, http.StatusOK, answer)
}

func (a *API) resolve(w http.ResponseWriter, r *http.Request) error {
	found, err := a.Directory.Find(r.Context(), r.PathValue("did"))
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, object{
		"document": found.Document, "aliases": found.Aliases, "devices": found.Devices,
		"deactivated": found.Deactivated, "root_pubkey": found.RootKey, "version": found.Version,
	})
}

func (a *API) nonces(w http.ResponseWriter, r *http.Request) error {
	found, err := a.Directory.Find(r.Context(), r.PathValue("did"))
	if err != nil {
		return err
	}
	answer := object{}
	for _, domain := range []string{directory.AliasNonce, directory.DocumentNonce, directory.ControlNonce, directory.RootKeyNonce, directory.OperatorNonce} {
		answer[domain] = found.Nonce(domain)
	}
	return api.JSON(w, http.StatusOK, answer)
}

// deliveryResolution tells a sender for which key to encrypt, and which limits apply.
func (a *API) deliveryResolution(w http.ResponseWriter, r *http.Request) error {
	tag := r.URL.Query().Get("tag")
	if err := policy.CheckTag(tag); tag != "" && err != nil {
		return openpayload.InvalidTag.Errorf("%v", err)
	}
	to, choice, err := a.Relay.Resolve(r.Context(), r.PathValue("target"), tag)
	if err != nil {
		return err
	}
	key, err := to.Document.EncryptionKey()
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, object{
		"target": r.PathValue("target"), "recipient_did": to.DID, "encryption_profile": "direct",
		"recipient_key_id": key.ID, "recipient_public_key_multibase": key.Multibase, "policy": a.describe(choice),
	})
}

// describe returns a choice as senders see it, or nil if only the ceilings apply.
func (a *API) describe(choice policy.Choice) object {
	c, showRule := choice.Constraints, choice.Rule != nil && !a.PrivateRules
	c.CacheSeconds = cmp.Or(c.CacheSeconds, a.Relay.Ceilings.CacheSeconds)
	kept := a.Relay.Ceilings.Retention(time.Duration(c.CacheSeconds) * time.Second)
	if !showRule && c == a.Relay.Ceilings {
		return nil
	}
	view := object{"effective_constraints": object{
		"requested_cache_seconds": c.CacheSeconds, "effective_ttl_seconds": int64(kept.Seconds()), "max_replicas": c.MaxReplicas,
		"max_http_envelope_bytes": c.MaxEnvelopeBytes, "max_unchunked_message_bytes": c.MaxMessageBytes, "max_chunk_bytes": c.MaxChunkBytes,
		"max_message_bytes": uint32(math.MaxUint32), "max_chunks": math.MaxUint16, // the contract has no such limits, but the tool obeys them
	}}
	p := choice.Policy
	if showRule {
		maps.Copy(view, object{
			"source": p.Scope, "policy_id": p.ID, "policy_revision": p.Revision, "policy_ttl_seconds": p.TTLSeconds,
			"rule_id": choice.Rule.ID, "rule_priority": choice.Rule.Priority, "action": choice.Rule.Action,
		})
	}
	return view
}
