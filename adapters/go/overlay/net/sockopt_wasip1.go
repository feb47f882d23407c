//go:build wasip1

// The options that the package sets for its sockets.

package net

import (
	"syscall"
	"time"
)

func setDefaultSockopts(fd, family, kind int, isOnlyIPv6 bool) error { return nil }
func setDefaultListenerSockopts(fd int) error                        { return nil }
func setDefaultMulticastSockopts(fd int) error                       { return syscall.ENOPROTOOPT }

// setLinger has no effect: a node delivers what a closed socket has not sent yet, and Close never waits.
func setLinger(fd *netFD, seconds int) error {
	return fd.pfd.RawControl(func(uintptr) {})
}

func setReadBuffer(fd *netFD, bytes int) error {
	return fd.setOption(syscall.SOL_SOCKET, syscall.SO_RCVBUF, bytes)
}

func setWriteBuffer(fd *netFD, bytes int) error {
	return fd.setOption(syscall.SOL_SOCKET, syscall.SO_SNDBUF, bytes)
}

func setNoDelay(fd *netFD, isEnabled bool) error {
	return fd.setOption(syscall.IPPROTO_TCP, syscall.TCP_NODELAY, numberOf(isEnabled))
}

func setKeepAlive(fd *netFD, isEnabled bool) error {
	return fd.setOption(syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, numberOf(isEnabled))
}

func setKeepAliveIdle(fd *netFD, idle time.Duration) error {
	return fd.setKeepAliveOption(syscall.TCP_KEEPIDLE, idle, defaultTCPKeepAliveIdle, time.Second)
}

func setKeepAliveInterval(fd *netFD, interval time.Duration) error {
	return fd.setKeepAliveOption(syscall.TCP_KEEPINTVL, interval, defaultTCPKeepAliveInterval, time.Second)
}

func setKeepAliveCount(fd *netFD, count int) error {
	return fd.setKeepAliveOption(syscall.TCP_KEEPCNT, time.Duration(count), defaultTCPKeepAliveCount, 1)
}

// setKeepAliveOption follows KeepAliveConfig: 0 means the usual value, and a negative one changes nothing.
func (fd *netFD) setKeepAliveOption(name int, value, usual, unit time.Duration) error {
	if value < 0 {
		return nil
	} else if value == 0 {
		value = usual
	}
	return fd.setOption(syscall.IPPROTO_TCP, name, int(roundDurationUp(value, unit)))
}

func (fd *netFD) setOption(level, name, value int) (err error) {
	set := func(socket uintptr) { err = syscall.SetsockoptInt(int(socket), level, name, value) }
	if closed := fd.pfd.RawControl(set); closed != nil {
		return closed
	}
	return wrapSyscallError("setsockopt", err)
}

func numberOf(isSet bool) int {
	if isSet {
		return 1
	}
	return 0
}
