//go:build slow

// Package tornet runs a Tor network on the loopback interface, and Tor processes that are part of it.
//
// It needs Debian's package tor, and knows nothing of holdmail.
package tornet

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// Network is a Tor network with three authorities and three relays.
type Network struct {
	Nodes string // more lines for the torrc of each node; set it before Start
	Torrc string // lines that make a Tor part of the network

	dir   string // has a folder for each node
	nodes []*Process
}

// Ready reports whether the consensus has all nodes: a client that reads an earlier one
// knows too few relays to reach an onion service for a long time.
func (n *Network) Ready() (ready bool, reason string) {
	consensus, err := os.ReadFile(filepath.Join(n.dir, "authority0", "cached-microdesc-consensus"))
	known := strings.Count(string(consensus), "\nr ")
	return known == len(n.nodes), fmt.Sprintf("the consensus knows %d nodes of %d (%v)", known, len(n.nodes), err)
}

// Await waits until the network is ready.
func (n *Network) Await(t testing.TB) {
	t.Helper()
	poll.Until(t, 2*time.Minute, n.Ready)
}

// AvoidRotation returns at a time from which the onion services keep their descriptors for a minute. A test network
// rotates them once in 24 votes, in the middle of that period, and a connection can fail just afterwards.
func AvoidRotation() {
	const period, before, after = 24 * 10 * time.Second, time.Minute, 30 * time.Second
	now := time.Now()
	if rotation := now.Truncate(period).Add(period / 2); now.After(rotation.Add(-before)) {
		time.Sleep(time.Until(rotation.Add(after)))
	}
}

// Start creates the authorities, which every node must know, and starts all nodes in dir. findPort returns another
// free port at each call. The caller calls Stop, also after an error.
func (n *Network) Start(dir string, findPort func() (string, error)) error {
	n.dir = dir
	for _, program := range []string{"tor", "tor-gencert"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w: install Debian's package tor", err)
		}
	}
	authorities, err := newAuthorities(dir, findPort)
	if err != nil {
		return err
	}
	n.Torrc = "TestingTorNetwork 1\nAssumeReachable 1\nShutdownWaitLength 0\n"
	for _, a := range authorities {
		n.Torrc += a.line()
	}
	for _, a := range authorities {
		err = errors.Join(err, n.run(a.name, torRelay(a.orPort)+torAuthority(a.dirPort)))
	}
	for _, name := range []string{"relay0", "relay1", "relay2"} {
		port, portErr := findPort()
		err = errors.Join(err, portErr, n.run(name, torRelay(port)))
	}
	return err
}

func (n *Network) run(name, lines string) error {
	dir := filepath.Join(n.dir, name)
	node, err := Run(dir, n.Torrc+"Nickname "+name+"\nDataDirectory "+dir+"\n"+lines+n.Nodes)
	if err == nil {
		n.nodes = append(n.nodes, node)
	}
	return err
}

// Stop ends all nodes.
func (n *Network) Stop() {
	for _, node := range n.nodes {
		node.Stop()
	}
}

// torRelay returns the lines of torrc for a relay. Authorities are relays too.
func torRelay(orPort string) string {
	return "SocksPort 0\nOrPort 127.0.0.1:" + orPort + "\nAddress 127.0.0.1\nExitRelay 1\nExitPolicy accept *:*\nExitPolicyRejectPrivate 0\n"
}

// torAuthority returns the lines of torrc for an authority that votes every ten
// seconds and gives every relay all flags.
func torAuthority(dirPort string) string {
	return "DirPort 127.0.0.1:" + dirPort + `
AuthoritativeDirectory 1
V3AuthoritativeDirectory 1
ContactInfo tests@holdmail.example
TestingV3AuthInitialVotingInterval 5
TestingV3AuthInitialVoteDelay 2
TestingV3AuthInitialDistDelay 2
V3AuthVotingInterval 10
V3AuthVoteDelay 2
V3AuthDistDelay 2
TestingDirAuthVoteExit *
TestingDirAuthVoteGuard *
TestingDirAuthVoteHSDir *
TestingMinExitFlagThreshold 0
MinUptimeHidServDirectoryV2 0
`
}
