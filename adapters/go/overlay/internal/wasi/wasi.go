//go:build wasip1

// Package wasi declares the functions of WASI 0.2 and of minicloud that the overlay calls. Its types have the layout
// of the canonical ABI: https://github.com/WebAssembly/component-model/blob/main/design/mvp/CanonicalABI.md
package wasi

import "unsafe"

// A Handle is a resource of the host. It is never 0.
type Handle = uint32

// A Result has a value, or an error in its place.
type Result[T any] struct {
	Failed bool
	Value  T
}

// Code returns the error, if that is an enum.
func (r *Result[T]) Code() uint8 {
	return *(*uint8)(unsafe.Pointer(&r.Value))
}

// A list is in the arena. See acquireArena.
type list struct {
	address, length uint32
}

func (l list) start() unsafe.Pointer {
	return unsafe.Add(nil, l.address)
}

func (l list) bytes() []byte {
	return unsafe.Slice((*byte)(l.start()), l.length)
}

// The runtime defines the following functions.

//go:linkname acquireArena
func acquireArena()

//go:linkname releaseArena
func releaseArena()

// Await parks the goroutine until the pollable is ready, and drops it.
//
//go:linkname Await
func Await(pollable Handle)

// SetSockets tells the poller which descriptors it can wait for. The mode is 'r' or 'w'.
//
//go:linkname SetSockets
func SetSockets(has func(fd int) bool, pollable func(fd int, mode int) Handle)

// NoteListener makes the task ready when the program next waits.
//
//go:linkname NoteListener
func NoteListener()
