//go:build wasip1

// The variants of the socket calls for one address family.

package unix

import "syscall"

func RecvfromInet4(fd int, buffer []byte, flags int, from *syscall.SockaddrInet4) (int, error) {
	count, _, _, err := receive(fd, buffer, flags, from)
	return count, err
}

func RecvfromInet6(fd int, buffer []byte, flags int, from *syscall.SockaddrInet6) (int, error) {
	count, _, _, err := receive(fd, buffer, flags, from)
	return count, err
}

func RecvmsgInet4(fd int, buffer, _ []byte, flags int, from *syscall.SockaddrInet4) (int, int, int, error) {
	return receive(fd, buffer, flags, from)
}

func RecvmsgInet6(fd int, buffer, _ []byte, flags int, from *syscall.SockaddrInet6) (int, int, int, error) {
	return receive(fd, buffer, flags, from)
}

func SendtoInet4(fd int, data []byte, flags int, to *syscall.SockaddrInet4) error {
	return syscall.Sendto(fd, data, flags, to)
}

func SendtoInet6(fd int, data []byte, flags int, to *syscall.SockaddrInet6) error {
	return syscall.Sendto(fd, data, flags, to)
}

func SendmsgNInet4(fd int, data, control []byte, to *syscall.SockaddrInet4, flags int) (int, error) {
	return syscall.SendmsgN(fd, data, control, to, flags)
}

func SendmsgNInet6(fd int, data, control []byte, to *syscall.SockaddrInet6, flags int) (int, error) {
	return syscall.SendmsgN(fd, data, control, to, flags)
}

func receive[Address any](fd int, buffer []byte, flags int, from *Address) (int, int, int, error) {
	count, controlCount, resultFlags, sender, err := syscall.Recvmsg(fd, buffer, nil, flags)
	if sender, isKnown := sender.(*Address); isKnown {
		*from = *sender
	}
	return count, controlCount, resultFlags, err
}
