//go:build wasip1

// The network poller, on wasi:io/poll. It is level-triggered: each wait arms its pollable until that is ready once.

package runtime

import "unsafe"

const (
	// A descriptor from here on stands for a pollable itself.
	firstPollableFd = 1 << 30

	// A poll takes time for each armed pollable, so one that must not block is skipped so soon after another.
	pollIntervalMinNs = 1e6

	errnoNotSupported = 58
)

type armedWait struct {
	pd   *pollDesc
	mode int32
}

var (
	// Both lists have the same order. The second has room for a timer, because netpoll must not allocate.
	armedWaits     []armedWait
	armedPollables = make([]uint32, 0, 1)

	// The package syscall sets these.
	isSocket       func(fd int) bool
	socketPollable func(fd int, mode int) uint32

	lastPollNs int64
)

//go:wasmimport wasi:io/poll@0.2.12 poll
//go:noescape
func pollHost(pollables *uint32, count uint32, ready *[2]uint32)

//go:wasmimport wasi:io/poll@0.2.12 [resource-drop]pollable
func dropPollable(pollable uint32)

//go:wasmimport wasi:clocks/monotonic-clock@0.2.12 subscribe-duration
func subscribeDuration(ns uint64) uint32

//go:linkname setSockets internal/wasi.SetSockets
func setSockets(has func(fd int) bool, pollable func(fd int, mode int) uint32) {
	isSocket, socketPollable = has, pollable
}

// await parks the goroutine until the pollable is ready, and drops it.
//
//go:linkname await internal/wasi.Await
func await(pollable uint32) {
	netpollGenericInit()
	pd, _ := poll_runtime_pollOpen(firstPollableFd + uintptr(pollable))
	poll_runtime_pollWait(pd, 'r')

	poll_runtime_pollUnblock(pd)
	poll_runtime_pollClose(pd)
	dropPollable(pollable)
}

func netpollinit() {}

// With one thread, nobody can interrupt a poll.
func netpollBreak() {}

func netpollIsPollDescriptor(uintptr) bool { return false }

func netpollopen(fd uintptr, pd *pollDesc) int32 {
	if fd < firstPollableFd && !isSocket(int(fd)) {
		return errnoNotSupported
	}
	pd.user = 0
	return 0
}

// armedBit returns the bit of pollDesc.user for a mode.
func armedBit(mode int32) uint32 {
	if mode == 'r' {
		return 1
	}
	return 2
}

func netpollarm(pd *pollDesc, mode int) {
	if pd.user&armedBit(int32(mode)) != 0 {
		return
	}

	// Another goroutine must not see the lists half changed.
	mp := acquirem()
	pollable := uint32(pd.fd - firstPollableFd)
	if pd.fd < firstPollableFd {
		pollable = socketPollable(int(pd.fd), mode)
	}
	pd.user |= armedBit(int32(mode))
	armedWaits = append(armedWaits, armedWait{pd, int32(mode)})
	armedPollables = append(armedPollables, pollable, 0)[:len(armedWaits)]
	releasem(mp)
}

func netpollclose(fd uintptr) int32 {
	for _, wait := range armedWaits {
		if wait.pd.fd == fd {
			wait.pd.user = 0
		}
	}
	forgetDisarmed()
	return 0
}

func forgetDisarmed() {
	kept := 0
	for index, wait := range armedWaits {
		if wait.pd.user&armedBit(wait.mode) != 0 {
			armedWaits[kept], armedPollables[kept] = wait, armedPollables[index]
			kept++
		}
	}
	armedWaits, armedPollables = armedWaits[:kept], armedPollables[:kept]
}

// netpoll returns the goroutines that can go on. A negative delay means that it waits without a limit.
func netpoll(delayNs int64) (runnable gList, delta int32) {
	count := len(armedWaits)
	if count == 0 && delayNs <= 0 || delayNs == 0 && nanotime()-lastPollNs < pollIntervalMinNs {
		return
	}
	if delayNs != 0 {
		noteIdle()
	}

	pollables := armedPollables
	if delayNs >= 0 {
		pollables = pollables[:count+1]
		pollables[count] = subscribeDuration(uint64(delayNs))
	}
	var ready [2]uint32
	acquireArena()
	pollHost(&pollables[0], uint32(len(pollables)), &ready)

	for _, index := range unsafe.Slice((*uint32)(add(nil, uintptr(ready[0]))), ready[1]) {
		if int(index) < count {
			wait := armedWaits[index]
			wait.pd.user &^= armedBit(wait.mode)
			delta += netpollready(&runnable, wait.pd, wait.mode)
		}
	}
	releaseArena()

	if delayNs >= 0 {
		dropPollable(pollables[count])
	}
	forgetDisarmed()
	lastPollNs = nanotime()
	return
}
