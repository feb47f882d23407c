//go:build wasip1

// Converts the addresses and the errors of wasi:sockets.

package syscall

import "internal/wasi"

var socketErrnos = [...]Errno{
	wasi.Unknown:             EIO,
	wasi.AccessDenied:        EACCES,
	wasi.NotSupported:        EOPNOTSUPP,
	wasi.InvalidArgument:     EINVAL,
	wasi.OutOfMemory:         ENOBUFS,
	wasi.Timeout:             ETIMEDOUT,
	wasi.ConcurrencyConflict: EALREADY,
	wasi.NotInProgress:       EINVAL,
	wasi.WouldBlock:          EAGAIN,
	wasi.InvalidState:        ENOTCONN,
	wasi.NewSocketLimit:      EMFILE,
	wasi.AddressNotBindable:  EADDRNOTAVAIL,
	wasi.AddressInUse:        EADDRINUSE,
	wasi.RemoteUnreachable:   EHOSTUNREACH,
	wasi.ConnectionRefused:   ECONNREFUSED,
	wasi.ConnectionReset:     ECONNRESET,
	wasi.ConnectionAborted:   ECONNABORTED,
	wasi.DatagramTooLarge:    EMSGSIZE,
}

func errorOf[T any](result wasi.Result[T]) error {
	switch {
	case !result.Failed:
		return nil
	case int(result.Code()) < len(socketErrnos):
		return errnoErr(socketErrnos[result.Code()])
	}
	return EIO
}

func socketAndAddress(fd int, given Sockaddr) (s *socket, address wasi.Address, err error) {
	if s = socketOf(fd); s == nil {
		return nil, address, ENOTSOCK
	}

	var port int
	switch given := given.(type) {
	case *SockaddrInet4:
		address.Family, address.V4, port = wasi.IPv4, given.Addr, given.Port
	case *SockaddrInet6:
		address.Family, address.Scope, port = wasi.IPv6, given.ZoneId, given.Port
		for index := range address.V6 {
			address.V6[index] = uint16(given.Addr[2*index])<<8 | uint16(given.Addr[2*index+1])
		}
	default:
		return nil, address, EAFNOSUPPORT
	}

	if address.Port = uint16(port); int(address.Port) != port {
		return nil, address, EINVAL
	}
	return s, address, nil
}

func sockaddrOf(address *wasi.Address) Sockaddr {
	if address.Family == wasi.IPv4 {
		return &SockaddrInet4{Port: int(address.Port), Addr: address.V4}
	}
	return &SockaddrInet6{Port: int(address.Port), ZoneId: address.Scope, Addr: wasi.Bytes6(address.V6)}
}
