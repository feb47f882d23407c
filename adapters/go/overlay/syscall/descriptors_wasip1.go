//go:build wasip1

// Gives each socket of WASI 0.2 a descriptor, and passes the calls for other descriptors to WASI preview 1.

package syscall

import (
	"internal/wasi"
	"sync"
)

// Files have lower numbers.
const firstSocketFd = 1 << 20

type socket struct {
	handle     wasi.Handle
	family     uint8
	isDatagram bool
	isBound    bool
	// A stream socket has these once it is connected, and a datagram socket once it is used.
	streams wasi.Streams
	// Each is 0 until a goroutine waits for it. The first is for accept and connect.
	ownPollable, inputPollable, outputPollable wasi.Handle
}

var (
	// With one thread, the lock only guards against a goroutine that is preempted.
	socketsLock sync.Mutex
	sockets     []*socket
	freeSlots   []int

	standardInput = sync.OnceValue(wasi.Stdin)
)

func init() {
	has := func(fd int) bool { return socketOf(fd) != nil }
	wasi.SetSockets(has, func(fd, mode int) wasi.Handle { return socketOf(fd).pollable(mode) })
}

func Read(fd int, buffer []byte) (int, error) {
	if fd == Stdin {
		// The call of preview 1 would block all goroutines.
		count, state := wasi.ReadWaiting(standardInput(), buffer)
		if state == wasi.Broken {
			return 0, EIO
		}
		return count, nil
	}
	if fd < firstSocketFd {
		return readFile(fd, buffer)
	}

	count, _, _, err := receive(fd, buffer)
	return count, err
}

func Write(fd int, data []byte) (int, error) {
	if fd < firstSocketFd {
		return writeFile(fd, data)
	}
	return send(fd, data, nil)
}

func streamAt(path string) (fd int, isStream bool) {
	switch path {
	case "/dev/stdin":
		return Stdin, true
	case "/dev/stdout":
		return Stdout, true
	case "/dev/stderr":
		return Stderr, true
	}
	return 0, false
}

func Close(fd int) error {
	// A file such as /dev/stdout shares this descriptor.
	if 0 <= fd && fd <= Stderr {
		return nil
	}
	s := socketOf(fd)
	if s == nil {
		return closeFile(fd)
	}

	s.dropStreams()
	dropPollable(&s.ownPollable)
	if s.isDatagram {
		wasi.DropUDP(s.handle)
	} else {
		wasi.DropTCP(s.handle)
	}

	socketsLock.Lock()
	defer socketsLock.Unlock()
	sockets[fd-firstSocketFd] = nil
	freeSlots = append(freeSlots, fd-firstSocketFd)
	return nil
}

// SetNonblock has no effect on a socket, which never blocks.
func SetNonblock(fd int, isNonblocking bool) error {
	if socketOf(fd) != nil {
		return nil
	}
	return setFileNonblock(fd, isNonblocking)
}

func socketOf(fd int) *socket {
	if all := sockets; fd >= firstSocketFd && fd-firstSocketFd < len(all) {
		return all[fd-firstSocketFd]
	}
	return nil
}

func addSocket(s *socket) (fd int) {
	socketsLock.Lock()
	defer socketsLock.Unlock()

	if count := len(freeSlots); count > 0 {
		slot := freeSlots[count-1]
		sockets[slot], freeSlots = s, freeSlots[:count-1]
		return firstSocketFd + slot
	}
	sockets = append(sockets, s)
	return firstSocketFd + len(sockets) - 1
}

// pollable is called by the runtime, and must not block.
func (s *socket) pollable(mode int) wasi.Handle {
	kept, resource, subscribe := &s.ownPollable, s.handle, wasi.SubscribeTCP
	switch {
	case s.isDatagram && mode == 'r':
		kept, resource, subscribe = &s.inputPollable, s.streams.Input, wasi.SubscribeIncoming
	case s.isDatagram:
		kept, resource, subscribe = &s.outputPollable, s.streams.Output, wasi.SubscribeOutgoing
	case s.streams.Input != 0 && mode == 'r':
		kept, resource, subscribe = &s.inputPollable, s.streams.Input, wasi.SubscribeInput
	case s.streams.Input != 0:
		kept, resource, subscribe = &s.outputPollable, s.streams.Output, wasi.SubscribeOutput
	}

	if *kept == 0 {
		*kept = subscribe(resource)
	}
	return *kept
}

// The host refuses to drop a resource before those that were made from it.
func (s *socket) dropStreams() {
	dropPollable(&s.inputPollable)
	dropPollable(&s.outputPollable)

	switch {
	case s.streams.Input == 0:
	case s.isDatagram:
		wasi.DropIncoming(s.streams.Input)
		wasi.DropOutgoing(s.streams.Output)
	default:
		wasi.DropInput(s.streams.Input)
		wasi.DropOutput(s.streams.Output)
	}
	s.streams = wasi.Streams{}
}

func dropPollable(pollable *wasi.Handle) {
	if *pollable != 0 {
		wasi.DropPollable(*pollable)
		*pollable = 0
	}
}
