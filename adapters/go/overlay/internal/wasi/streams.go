//go:build wasip1

// wasi:io/streams, without blocking.

package wasi

import "unsafe"

// The largest read. It must fit into the arena.
const readBytesMax = 128 << 10

// A State says whether a stream can be used again.
type State uint8

const (
	Open State = iota
	Closed
	Broken
)

type streamError struct {
	isClosed bool
	cause    Handle
}

// Read returns 0 and Open if the stream has nothing yet.
func Read(stream Handle, buffer []byte) (int, State) {
	var result Result[list]
	acquireArena()
	read(stream, uint64(min(len(buffer), readBytesMax)), unsafe.Pointer(&result))

	count := 0
	if !result.Failed {
		count = copy(buffer, result.Value.bytes())
	}
	releaseArena()
	return count, stateOf(&result)
}

// ReadWaiting returns 0 only at the end of the stream, or for an empty buffer.
func ReadWaiting(stream Handle, buffer []byte) (int, State) {
	for {
		if count, state := Read(stream, buffer); count > 0 || state != Open || len(buffer) == 0 {
			return count, state
		}
		Await(SubscribeInput(stream))
	}
}

// Write returns 0 and Open if the stream is full.
func Write(stream Handle, data []byte) (int, State) {
	var room Result[uint64]
	checkWrite(stream, unsafe.Pointer(&room))
	if room.Failed || room.Value == 0 {
		return 0, stateOf(&room)
	}

	var result Result[streamError]
	count := min(room.Value, uint64(len(data)))
	write(stream, unsafe.SliceData(data), uint32(count), unsafe.Pointer(&result))
	return int(count), stateOf(&result)
}

func stateOf[T any](result *Result[T]) State {
	failure := (*streamError)(unsafe.Pointer(&result.Value))
	switch {
	case !result.Failed:
		return Open
	case failure.isClosed:
		return Closed
	}

	dropError(failure.cause)
	return Broken
}

//go:wasmimport wasi:io/streams@0.2.12 [method]input-stream.read
//go:noescape
func read(stream Handle, length uint64, result unsafe.Pointer)

//go:wasmimport wasi:io/streams@0.2.12 [method]input-stream.subscribe
func SubscribeInput(stream Handle) Handle

//go:wasmimport wasi:io/streams@0.2.12 [resource-drop]input-stream
func DropInput(stream Handle)

//go:wasmimport wasi:io/streams@0.2.12 [method]output-stream.check-write
//go:noescape
func checkWrite(stream Handle, result unsafe.Pointer)

//go:wasmimport wasi:io/streams@0.2.12 [method]output-stream.write
//go:noescape
func write(stream Handle, data *byte, length uint32, result unsafe.Pointer)

//go:wasmimport wasi:io/streams@0.2.12 [method]output-stream.subscribe
func SubscribeOutput(stream Handle) Handle

//go:wasmimport wasi:io/streams@0.2.12 [resource-drop]output-stream
func DropOutput(stream Handle)

//go:wasmimport wasi:io/error@0.2.12 [resource-drop]error
func dropError(cause Handle)

//go:wasmimport wasi:io/poll@0.2.12 [resource-drop]pollable
func DropPollable(pollable Handle)
