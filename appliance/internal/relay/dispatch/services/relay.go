package services

import (
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/policy"
)

// NameOf returns the DID of the relay at endpoint, and its document. The same endpoint always gives the
// same DID. It is a did:web if endpoint has the scheme https and a host with a DNS name. For an onion
// service, an IP address or plain HTTP it is a did:peer.
func NameOf(endpoint string) (id did.ID, document []byte) {
	services := servicesAt(endpoint)
	id, err := did.WebID(endpoint)
	if err != nil {
		id = did.PeerID(services)
	}
	return id, did.Describe(id, services)
}

// servicesAt returns the services of the relay at endpoint.
func servicesAt(endpoint string) []did.Service {
	service := func(id, kind, endpoint string) did.Service {
		return did.Service{ID: id, Types: []string{kind}, Endpoints: []string{endpoint}}
	}
	return []did.Service{
		service("#relay", policy.RelayService, endpoint),
		service("#cache", policy.CacheService, endpoint),
		service("#archive", policy.ArchiveService, endpoint+deliver.ArchivePath),
		service("#didcomm", policy.DIDCommService, endpoint),
	}
}
