//go:build wasip1

// The calls that create and connect sockets, as the package net uses them on Unix.

package syscall

import (
	"internal/wasi"
	"sync"
)

const (
	SHUT_RD   = 1 + wasi.ShutDownReceive
	SHUT_WR   = 1 + wasi.ShutDownSend
	SHUT_RDWR = 1 + wasi.ShutDownBoth
)

// ForkLock guards nothing here, but the package net takes it.
var ForkLock sync.RWMutex

func Socket(domain, kind, protocol int) (fd int, err error) {
	s := &socket{family: wasi.IPv4, isDatagram: kind == SOCK_DGRAM}
	switch {
	case domain != AF_INET && domain != AF_INET6:
		return -1, EAFNOSUPPORT
	case kind != SOCK_STREAM && kind != SOCK_DGRAM:
		return -1, EPROTONOSUPPORT
	case protocol != 0 && protocol != IPPROTO_TCP && protocol != IPPROTO_UDP:
		return -1, EPROTONOSUPPORT
	case domain == AF_INET6:
		s.family = wasi.IPv6
	}

	create := wasi.CreateTCP
	if s.isDatagram {
		create = wasi.CreateUDP
	}
	created := create(s.family)
	if created.Failed {
		return -1, errorOf(created)
	}
	s.handle = created.Value
	return addSocket(s), nil
}

func Bind(fd int, local Sockaddr) error {
	s, address, err := socketAndAddress(fd, local)
	if err != nil {
		return err
	}
	return s.bind(&address)
}

func Listen(fd int, backlog int) error {
	s, err := streamSocket(fd)
	if err == nil {
		err = s.ensureBound()
	}
	if err == nil {
		err = errorOf(wasi.Listen(s.handle, backlog))
	}
	if err == nil {
		wasi.NoteListener()
	}
	return err
}

func Accept(fd int) (int, Sockaddr, error) {
	listener, err := streamSocket(fd)
	if err != nil {
		return -1, nil, err
	}
	accepted := wasi.Accept(listener.handle)
	if accepted.Failed {
		return -1, nil, errorOf(accepted)
	}

	connection := addSocket(&socket{
		handle:  accepted.Value.Socket,
		family:  listener.family,
		isBound: true,
		streams: accepted.Value.Streams,
	})
	peer, _ := Getpeername(connection)
	return connection, peer, nil
}

// Connect returns EINPROGRESS for a stream socket. The option SO_ERROR then has the result.
func Connect(fd int, peer Sockaddr) error {
	s, address, err := socketAndAddress(fd, peer)
	if err != nil {
		return err
	}
	if s.isDatagram {
		s.dropStreams()
		return s.openDatagrams(&address)
	}

	if err := errorOf(wasi.StartConnect(s.handle, &address)); err != nil {
		return err
	}
	return s.finishConnect()
}

func Shutdown(fd int, how int) error {
	s, err := streamSocket(fd)
	if err != nil {
		return err
	}
	if how < SHUT_RD || how > SHUT_RDWR {
		return EINVAL
	}
	return errorOf(wasi.ShutDown(s.handle, uint32(how-1)))
}

func Getsockname(fd int) (Sockaddr, error) {
	return endOf(fd, wasi.LocalTCP, wasi.LocalUDP)
}

func Getpeername(fd int) (Sockaddr, error) {
	return endOf(fd, wasi.RemoteTCP, wasi.RemoteUDP)
}

func endOf(fd int, ofStream, ofDatagram func(wasi.Handle) wasi.Result[wasi.Address]) (Sockaddr, error) {
	s, query := socketOf(fd), ofStream
	if s == nil {
		return nil, ENOTSOCK
	} else if s.isDatagram {
		query = ofDatagram
	}

	end := query(s.handle)
	if end.Failed {
		return nil, errorOf(end)
	}
	return sockaddrOf(&end.Value), nil
}

func streamSocket(fd int) (*socket, error) {
	s := socketOf(fd)
	if s == nil {
		return nil, ENOTSOCK
	} else if s.isDatagram {
		return nil, EOPNOTSUPP
	}
	return s, nil
}

func (s *socket) bind(address *wasi.Address) error {
	bind := wasi.BindTCP
	if s.isDatagram {
		bind = wasi.BindUDP
	}

	err := errorOf(bind(s.handle, address))
	s.isBound = s.isBound || err == nil
	return err
}

// Unlike Unix, WASI 0.2 chooses no port by itself for a listener or for datagrams.
func (s *socket) ensureBound() error {
	if s.isBound {
		return nil
	}
	return s.bind(&wasi.Address{Family: s.family})
}

func (s *socket) finishConnect() error {
	connected := wasi.FinishConnect(s.handle)
	switch {
	case !connected.Failed:
		s.streams = connected.Value
	case connected.Code() == wasi.WouldBlock:
		return EINPROGRESS
	case connected.Code() != wasi.NotInProgress:
		return errorOf(connected)
	}
	return nil
}

func (s *socket) openDatagrams(peer *wasi.Address) error {
	if err := s.ensureBound(); err != nil {
		return err
	}

	opened := wasi.OpenDatagrams(s.handle, peer)
	if !opened.Failed {
		s.streams = opened.Value
	}
	return errorOf(opened)
}
