//go:build wasip1

// wasi:sockets/tcp. A node finishes the calls bind and listen at once.

package wasi

import "unsafe"

// Streams are the two directions of a connection.
type Streams struct {
	Input, Output Handle
}

type Accepted struct {
	Socket Handle
	Streams
}

// The values of shutdown-type.
const (
	ShutDownReceive = iota
	ShutDownSend
	ShutDownBoth
)

func CreateTCP(family uint8) (result Result[Handle]) {
	createTCP(uint32(family), unsafe.Pointer(&result))
	return result
}

func BindTCP(socket Handle, address *Address) (status Status) {
	f := address.flat()
	startBindTCP(socket, network, f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9], f[10], f[11], unsafe.Pointer(&status))
	if !status.Failed {
		finishBindTCP(socket, unsafe.Pointer(&status))
	}
	return status
}

func Listen(socket Handle, backlog int) (status Status) {
	setBacklog(socket, uint64(max(backlog, 1)), unsafe.Pointer(&status))
	startListen(socket, unsafe.Pointer(&status))
	if !status.Failed {
		finishListen(socket, unsafe.Pointer(&status))
	}
	return status
}

func Accept(socket Handle) (result Result[Accepted]) {
	accept(socket, unsafe.Pointer(&result))
	return result
}

func StartConnect(socket Handle, address *Address) (status Status) {
	f := address.flat()
	startConnect(socket, network, f[0], f[1], f[2], f[3], f[4], f[5], f[6], f[7], f[8], f[9], f[10], f[11], unsafe.Pointer(&status))
	return status
}

func FinishConnect(socket Handle) (result Result[Streams]) {
	finishConnect(socket, unsafe.Pointer(&result))
	return result
}

func LocalTCP(socket Handle) (result Result[Address]) {
	localTCP(socket, unsafe.Pointer(&result))
	return result
}

func RemoteTCP(socket Handle) (result Result[Address]) {
	remoteTCP(socket, unsafe.Pointer(&result))
	return result
}

func ShutDown(socket Handle, how uint32) (status Status) {
	shutDown(socket, how, unsafe.Pointer(&status))
	return status
}

func SetKeepAlive(socket Handle, isEnabled bool) (status Status) {
	setKeepAlive(socket, isEnabled, unsafe.Pointer(&status))
	return status
}

func SetKeepAliveIdle(socket Handle, ns uint64) (status Status) {
	setKeepAliveIdle(socket, ns, unsafe.Pointer(&status))
	return status
}

func SetKeepAliveInterval(socket Handle, ns uint64) (status Status) {
	setKeepAliveInterval(socket, ns, unsafe.Pointer(&status))
	return status
}

func SetKeepAliveCount(socket Handle, count uint32) (status Status) {
	setKeepAliveCount(socket, count, unsafe.Pointer(&status))
	return status
}

//go:wasmimport wasi:sockets/tcp-create-socket@0.2.12 create-tcp-socket
//go:noescape
func createTCP(family uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.start-bind
//go:noescape
func startBindTCP(socket, network Handle, family, a, b, c, d, e, f, g, h, i, j, k uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.finish-bind
//go:noescape
func finishBindTCP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.set-listen-backlog-size
//go:noescape
func setBacklog(socket Handle, size uint64, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.start-listen
//go:noescape
func startListen(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.finish-listen
//go:noescape
func finishListen(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.accept
//go:noescape
func accept(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.start-connect
//go:noescape
func startConnect(socket, network Handle, family, a, b, c, d, e, f, g, h, i, j, k uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.finish-connect
//go:noescape
func finishConnect(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.local-address
//go:noescape
func localTCP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.remote-address
//go:noescape
func remoteTCP(socket Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.shutdown
//go:noescape
func shutDown(socket Handle, how uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.set-keep-alive-enabled
//go:noescape
func setKeepAlive(socket Handle, isEnabled bool, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.set-keep-alive-idle-time
//go:noescape
func setKeepAliveIdle(socket Handle, ns uint64, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.set-keep-alive-interval
//go:noescape
func setKeepAliveInterval(socket Handle, ns uint64, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.set-keep-alive-count
//go:noescape
func setKeepAliveCount(socket Handle, count uint32, result unsafe.Pointer)

//go:wasmimport wasi:sockets/tcp@0.2.12 [method]tcp-socket.subscribe
func SubscribeTCP(socket Handle) Handle

//go:wasmimport wasi:sockets/tcp@0.2.12 [resource-drop]tcp-socket
func DropTCP(socket Handle)
