// Package operator has the commands of a relay's operator, in the packages below it: serve, setup, status, backup, tor and
// others. They need Linux.
//
// The room operator may import: wallet, home, cli, relay, config, monitor, client, pull, network, status, outgoing, storage,
// did, base, systemd.
package operator
