//go:build slow

// Runtornet runs a Tor network on the loopback interface until it is killed, for tests that run in a box.
//
// Its argument is a folder for the nodes. Once the network is ready, it writes the file torrc there, with the lines that
// make a Tor part of the network.
package main

import (
	"errors"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/tornet"
)

// firstPort begins the ports of the nodes. In a box, no other program uses them.
const firstPort = 15000

func main() { log.Fatal(run(os.Args[1:])) }

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: runtornet FOLDER")
	}
	var n tornet.Network
	var ports atomic.Int32
	defer n.Stop()
	if err := n.Start(args[0], func() (string, error) { return strconv.Itoa(firstPort + int(ports.Add(1))), nil }); err != nil {
		return err
	}
	for ready := false; !ready; ready, _ = n.Ready() {
		time.Sleep(time.Second)
	}
	if err := os.WriteFile(filepath.Join(args[0], "torrc"), []byte(n.Torrc), 0o644); err != nil {
		return err
	}
	select {} // the nodes end with this process
}
