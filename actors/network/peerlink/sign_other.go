//go:build !linux

package peerlink

import (
	"errors"
	"net"
)

func sign(net.Conn, string) error {
	return errors.New("signing a connection: this system has no TCP signatures that this program knows")
}

func canSign() bool { return false }
