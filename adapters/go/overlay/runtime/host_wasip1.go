//go:build wasip1

// The memory in which the host returns lists and strings, and the readiness of the task.
//
// The host allocates through the export cabi_realloc, which cannot be Go code: it also runs before the runtime
// starts, and on the stack of the scheduler. The build adds it to the module, and shares hostControl with it.

package runtime

import "unsafe"

// hostControl has the layout that build/module.go writes.
type hostControl struct {
	next, end uint32 // the free part of the arena
	mayListen uint32 // 1 if the program has the code to listen on a TCP port
}

// The linker keeps the addresses from here to the data free, for the arguments on js/wasm.
const hostControlAddress = 4096

var (
	// The largest result has four bytes for each handle that the host permits.
	arena [64 << 10]uint32

	hasListened, hasReportedReady bool
)

//go:wasmimport minicloud:task/lifecycle@0.1.0 ready
func reportReady()

func control() *hostControl {
	return (*hostControl)(add(nil, hostControlAddress))
}

// acquireArena prepares the next call of the host. Its result is valid until releaseArena. Meanwhile, no other
// goroutine runs, and this one must not allocate.
//
//go:linkname acquireArena internal/wasi.acquireArena
func acquireArena() {
	acquirem()
	start := uint32(uintptr(unsafe.Pointer(&arena)))
	control().next, control().end = start, start+uint32(unsafe.Sizeof(arena))
}

//go:linkname releaseArena internal/wasi.releaseArena
func releaseArena() {
	releasem(getg().m)
}

//go:linkname noteListener internal/wasi.NoteListener
func noteListener() {
	hasListened = true
}

// noteIdle reports that the task is ready, unless a server still prepares, for example by waiting for its database.
func noteIdle() {
	if hasReportedReady || control().mayListen == 1 && !hasListened {
		return
	}

	hasReportedReady = true
	if gogetenv("MINICLOUD_PROGRAM") == "last" {
		reportReady()
	}
}
