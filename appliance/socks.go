package appliance

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

// socksTimeout is how long the proxy may take to answer a greeting.
const socksTimeout = 3 * time.Second

// checkSOCKS returns an error unless a SOCKS5 proxy answers at an address. It requests no connection through the proxy.
func checkSOCKS(ctx context.Context, address string) error {
	deadline := time.Now().Add(socksTimeout)
	conn, err := outgoing.Dialer{Timeout: socksTimeout}.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(deadline)     // fails only on a closed connection
	_, _ = conn.Write([]byte{5, 1, 0}) // version 5, without authentication; after an error, the read fails too
	var answer [2]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return fmt.Errorf("the program at %s does not answer as a SOCKS5 proxy: %w", address, err)
	}
	switch {
	case answer[0] != 5:
		return fmt.Errorf("the program at %s is not a SOCKS5 proxy", address)
	case answer[1] != 0:
		return fmt.Errorf("the SOCKS5 proxy at %s demands authentication", address)
	}
	return nil
}
