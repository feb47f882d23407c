//go:build wasip1

// What the host knows about the task.

package wasi

import "unsafe"

// The longest path on Linux. A name of a host is shorter.
const textBytesMax = 4096

func Hostname() string {
	return textOf(func() (name list) {
		hostname(unsafe.Pointer(&name))
		return name
	})
}

// InitialFolder returns "" if the host names none.
func InitialFolder() string {
	return textOf(func() list {
		var folder struct {
			exists bool
			path   list
		}
		initialCwd(unsafe.Pointer(&folder))
		return folder.path
	})
}

func textOf(call func() list) string {
	buffer := make([]byte, textBytesMax)
	acquireArena()
	count := copy(buffer, call().bytes())
	releaseArena()
	return string(buffer[:count])
}

//go:wasmimport minicloud:task/task-info@0.1.0 hostname
//go:noescape
func hostname(result unsafe.Pointer)

//go:wasmimport wasi:cli/environment@0.2.12 initial-cwd
//go:noescape
func initialCwd(result unsafe.Pointer)

//go:wasmimport wasi:cli/stdin@0.2.12 get-stdin
func Stdin() Handle

//go:wasmimport minicloud:program/host@0.1.0 subscribe-stop
func SubscribeStop() Handle

//go:wasmimport minicloud:program/host@0.1.0 authorities
func Authorities() Handle
