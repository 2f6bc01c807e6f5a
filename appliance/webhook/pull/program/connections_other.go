//go:build !linux

package program

import "net"

// acknowledgeNow does nothing, because only Linux can be told to send a delayed acknowledgement of TCP.
func acknowledgeNow(net.Conn) {}
