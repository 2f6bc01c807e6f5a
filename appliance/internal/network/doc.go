// Package network has, in the packages below it, calls to strangers, servers for this machine, and what an answer means.
//
// The room network may import: outgoing, storage, did, base.
package network
