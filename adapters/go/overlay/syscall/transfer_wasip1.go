//go:build wasip1

// The calls that send and receive. They return EAGAIN instead of waiting.

package syscall

import "internal/wasi"

// MSG_TRUNC says that a datagram was larger than the buffer.
const MSG_TRUNC = 0x20

func Recvfrom(fd int, buffer []byte, flags int) (count int, from Sockaddr, err error) {
	count, _, _, from, err = Recvmsg(fd, buffer, nil, flags)
	return count, from, err
}

// Recvmsg gets no control messages.
func Recvmsg(fd int, buffer, _ []byte, flags int) (count, controlCount, resultFlags int, from Sockaddr, err error) {
	if flags != 0 {
		return 0, 0, 0, nil, EOPNOTSUPP
	}
	count, resultFlags, from, err = receive(fd, buffer)
	return count, 0, resultFlags, from, err
}

func Sendto(fd int, data []byte, flags int, to Sockaddr) error {
	_, err := SendmsgN(fd, data, nil, to, flags)
	return err
}

func SendmsgN(fd int, data, control []byte, to Sockaddr, flags int) (int, error) {
	if flags != 0 || len(control) > 0 {
		return 0, EOPNOTSUPP
	}
	return send(fd, data, to)
}

func receive(fd int, buffer []byte) (count, flags int, from Sockaddr, err error) {
	s, err := withStreams(fd)
	if err != nil {
		return 0, 0, nil, err
	}
	if !s.isDatagram {
		count, state := wasi.Read(s.streams.Input, buffer)
		return count, 0, nil, streamError(count, len(buffer), state, nil)
	}

	size, sender, status := wasi.Receive(s.streams.Input, buffer)
	if status.Failed {
		return 0, 0, nil, errorOf(status)
	} else if size > len(buffer) {
		flags = MSG_TRUNC
	}
	return min(size, len(buffer)), flags, sockaddrOf(&sender), nil
}

func send(fd int, data []byte, to Sockaddr) (int, error) {
	s, err := withStreams(fd)
	if err != nil {
		return 0, err
	}
	if !s.isDatagram {
		count, state := wasi.Write(s.streams.Output, data)
		if err := streamError(count, len(data), state, EPIPE); err != nil {
			return 0, err
		}
		return count, nil
	}

	var receiver *wasi.Address
	// The package net passes a nil pointer for a connected socket.
	if to != nil && to != (*SockaddrInet4)(nil) && to != (*SockaddrInet6)(nil) {
		_, address, err := socketAndAddress(fd, to)
		if err != nil {
			return 0, err
		}
		receiver = &address
	}
	if status := wasi.Send(s.streams.Output, data, receiver); status.Failed {
		return 0, errorOf(status)
	}
	return len(data), nil
}

func withStreams(fd int) (*socket, error) {
	s := socketOf(fd)
	switch {
	case s == nil:
		return nil, EBADF
	case s.streams.Input != 0:
		return s, nil
	case s.isDatagram:
		return s, s.openDatagrams(nil)
	}
	return nil, ENOTCONN
}

func streamError(count, wanted int, state wasi.State, ifClosed error) error {
	switch {
	case state == wasi.Broken:
		return ECONNRESET
	case state == wasi.Closed:
		return ifClosed
	case count == 0 && wanted > 0:
		return EAGAIN
	}
	return nil
}
