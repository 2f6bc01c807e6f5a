package porttest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"syscall"
	"testing"
)

// Linux never picks a port of this range by itself, for a listener or for a connection.
const firstReserved, lastReserved = 15000, 31999

// returned has the ports that Reserve has returned. The lock of a port covers only one network namespace, and a test
// may use several.
var returned sync.Map

// Reserve returns a free port for a program that a test starts and stops. No other test in this network namespace gets
// the port until this process ends, even while the program is down.
func Reserve() (string, error) {
	var err error
	for range maxAttempts {
		port := firstReserved + rand.IntN(lastReserved-firstReserved+1)
		if err = reserve(port); err != nil {
			continue
		}
		if _, used := returned.LoadOrStore(port, true); !used {
			return strconv.Itoa(port), nil
		}
		err = syscall.EADDRINUSE
	}
	return "", fmt.Errorf("reserving a port: %w", err)
}

// Reserved is like [Reserve], but fails the test after an error.
func Reserved(t testing.TB) string {
	t.Helper()
	port, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func reserve(port int) error {
	// The name of an abstract socket is a lock among processes. The socket is never closed.
	if _, err := bind(syscall.AF_UNIX, &syscall.SockaddrUnix{Name: "@holdmail-test-port-" + strconv.Itoa(port)}); err != nil {
		return err
	}
	// The probe must not listen, because a child process has a copy of each socket until it calls exec.
	probe, err := bind(syscall.AF_INET, &syscall.SockaddrInet4{Port: port})
	if err != nil {
		return err
	}
	return syscall.Close(probe)
}

func bind(family int, address syscall.Sockaddr) (fd int, err error) {
	fd, err = syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err == nil {
		err = syscall.Bind(fd, address)
	}
	if err != nil {
		syscall.Close(fd)
		return 0, err
	}
	return fd, nil
}
