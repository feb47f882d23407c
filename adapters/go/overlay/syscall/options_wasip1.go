//go:build wasip1

// The options of sockets.

package syscall

import "internal/wasi"

// These have the values of Linux, except where Go has taken one.
const (
	SOL_SOCKET = 1

	SO_REUSEADDR = 0x102
	SO_BROADCAST = 6
	SO_SNDBUF    = 7
	SO_RCVBUF    = 8
	SO_KEEPALIVE = 9

	TCP_NODELAY   = 1
	TCP_KEEPIDLE  = 4
	TCP_KEEPINTVL = 5
	TCP_KEEPCNT   = 6
)

type option struct {
	level, name int
}

func GetsockoptInt(fd, level, name int) (value int, err error) {
	s := socketOf(fd)
	switch {
	case s == nil:
		return 0, ENOTSOCK
	case option{level, name} != option{SOL_SOCKET, SO_ERROR}:
		return 0, ENOPROTOOPT
	case s.isDatagram:
		return 0, nil
	}

	pending, _ := s.finishConnect().(Errno)
	return int(pending), nil
}

func SetsockoptInt(fd, level, name int, value int) error {
	s := socketOf(fd)
	if s == nil {
		return ENOTSOCK
	}

	switch (option{level, name}) {
	case option{SOL_SOCKET, SO_REUSEADDR}, option{IPPROTO_TCP, TCP_NODELAY}:
		// A node always behaves as if these were set.
		return nil
	case option{SOL_SOCKET, SO_SNDBUF}, option{SOL_SOCKET, SO_RCVBUF}:
		// As on Linux, these are hints. The node derives the sizes from the memory limit.
		return nil
	}
	if s.isDatagram {
		return ENOPROTOOPT
	}

	const nsPerSecond = 1e9
	switch (option{level, name}) {
	case option{SOL_SOCKET, SO_KEEPALIVE}:
		return errorOf(wasi.SetKeepAlive(s.handle, value != 0))
	case option{IPPROTO_TCP, TCP_KEEPIDLE}:
		return errorOf(wasi.SetKeepAliveIdle(s.handle, uint64(value)*nsPerSecond))
	case option{IPPROTO_TCP, TCP_KEEPINTVL}:
		return errorOf(wasi.SetKeepAliveInterval(s.handle, uint64(value)*nsPerSecond))
	case option{IPPROTO_TCP, TCP_KEEPCNT}:
		return errorOf(wasi.SetKeepAliveCount(s.handle, uint32(value)))
	}
	return ENOPROTOOPT
}
