//go:build wasip1

// wasi:sockets/udp, with one datagram for each call.

package wasi

import "unsafe"

type incomingDatagram struct {
	data   list
	sender Address
}

type outgoingDatagram struct {
	data        list
	hasReceiver bool
	receiver    Address
}

// The host gets the address of these bytes as a number, so they must not be on a stack, which can move.
var outgoing [64 << 10]byte

func CreateUDP(family uint8) (result Result[Handle]) {
	createUDP(uint32(family), unsafe.Pointer(&result))
	return result
}

func BindUDP(socket Handle, address *Address) (status Status) {
	f := address.flat()
	startBindUDP(socket, network, f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9], f[10], f[11], unsafe.Pointer(&status))
	if !status.Failed {
		finishBindUDP(socket, unsafe.Pointer(&status))
	}
	return status
}

// OpenDatagrams needs a bound socket without streams. With a peer, it connects the socket.
func OpenDatagrams(socket Handle, peer *Address) (result Result[Streams]) {
	var f [12]uint32
	if peer != nil {
		f = peer.flat()
	}
	stream(socket, peer != nil, f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9], f[10], f[11], unsafe.Pointer(&result))
	return result
}

func LocalUDP(socket Handle) (result Result[Address]) {
	localUDP(socket, unsafe.Pointer(&result))
	return result
}

func RemoteUDP(socket Handle) (result Result[Address]) {
	remoteUDP(socket, unsafe.Pointer(&result))
	return result
}

// Receive returns the whole size of the datagram, which can exceed that of the buffer.
func Receive(stream Handle, buffer []byte) (size int, sender Address, status Status) {
	var result Result[list]
	acquireArena()
	receive(stream, 1, unsafe.Pointer(&result))

	switch {
	case result.Failed:
		status = Status{true, result.Code()}
	case result.Value.length == 0:
		status = Status{true, WouldBlock}
	default:
		datagram := (*incomingDatagram)(result.Value.start())
		copy(buffer, datagram.data.bytes())
		size, sender = int(datagram.data.length), datagram.sender
	}
	releaseArena()
	return size, sender, status
}

// Send takes no receiver for a connected socket.
func Send(stream Handle, data []byte, receiver *Address) Status {
	if len(data) > len(outgoing) {
		return Status{true, DatagramTooLarge}
	}
	datagram := outgoingDatagram{data: list{uint32(uintptr(unsafe.Pointer(&outgoing))), uint32(len(data))}}
	if receiver != nil {
		datagram.hasReceiver, datagram.receiver = true, *receiver
	}

	// The arena also keeps other goroutines away from the bytes.
	var count Result[uint64]
	acquireArena()
	if checkSend(stream, unsafe.Pointer(&count)); !count.Failed && count.Value > 0 {
		copy(outgoing[:], data)
		send(stream, unsafe.Pointer(&datagram), 1, unsafe.Pointer(&count))
	}
	releaseArena()

	if count.Failed {
		return Status{true, count.Code()}
	}
	return Status{count.Value == 0, WouldBlock}
}

//go:wasmimport wasi:sockets/udp-create-socket@0.2.12 create-udp-socket
//go:noescape
func createUDP(family uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]udp-socket.start-bind
//go:noescape
func startBindUDP(socket, network Handle, family, a, b, c, d, e, f, g, h, i, j, k uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]udp-socket.finish-bind
//go:noescape
func finishBindUDP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]udp-socket.stream
//go:noescape
func stream(socket Handle, hasPeer bool, family, a, b, c, d, e, f, g, h, i, j, k uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]udp-socket.local-address
//go:noescape
func localUDP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]udp-socket.remote-address
//go:noescape
func remoteUDP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [resource-drop]udp-socket
func DropUDP(socket Handle)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]incoming-datagram-stream.receive
//go:noescape
func receive(stream Handle, count uint64, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]incoming-datagram-stream.subscribe
func SubscribeIncoming(stream Handle) Handle

//go:wasmimport wasi:sockets/udp@0.2.12 [resource-drop]incoming-datagram-stream
func DropIncoming(stream Handle)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]outgoing-datagram-stream.check-send
//go:noescape
func checkSend(stream Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]outgoing-datagram-stream.send
//go:noescape
func send(stream Handle, datagrams unsafe.Pointer, count uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/udp@0.2.12 [method]outgoing-datagram-stream.subscribe
func SubscribeOutgoing(stream Handle) Handle

//go:wasmimport wasi:sockets/udp@0.2.12 [resource-drop]outgoing-datagram-stream
func DropOutgoing(stream Handle)
