// Package relay is the server, in the packages below it. Begin with package server, which builds a relay from its settings.
// The relay holds no private key of its users, and opens no envelope.
//
// The room relay may import: config, monitor, pull, hooks, network, status, outgoing, policy, storage, did, webhook, base,
// ratelimit, systemd.
package relay
