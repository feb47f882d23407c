//go:build wasip1

// Addresses, error codes and the look-up of names in wasi:sockets.

package wasi

import "unsafe"

// The values of error-code.
const (
	Unknown uint8 = iota
	AccessDenied
	NotSupported
	InvalidArgument
	OutOfMemory
	Timeout
	ConcurrencyConflict
	NotInProgress
	WouldBlock
	InvalidState
	NewSocketLimit
	AddressNotBindable
	AddressInUse
	RemoteUnreachable
	ConnectionRefused
	ConnectionReset
	ConnectionAborted
	DatagramTooLarge
	NameUnresolvable
	TemporaryResolverFailure
	PermanentResolverFailure
)

// The values of ip-address-family.
const (
	IPv4 = iota
	IPv6
)

// A Status is a result without a value.
type Status = Result[uint8]

// An Address is an ip-socket-address. Its flow label overlaps the address of IPv4, and stays 0.
type Address struct {
	Family uint8
	_      [3]byte
	Port   uint16
	V4     [4]byte
	_      [2]byte
	V6     [8]uint16
	Scope  uint32
}

var network = instanceNetwork()

// flat returns the address as arguments.
func (a *Address) flat() (values [12]uint32) {
	values[0], values[1] = uint32(a.Family), uint32(a.Port)
	if a.Family == IPv4 {
		for index, part := range a.V4 {
			values[2+index] = uint32(part)
		}
		return values
	}

	for index, part := range a.V6 {
		values[3+index] = uint32(part)
	}
	values[11] = a.Scope
	return values
}

// Bytes6 returns an IPv6 address in the order of the network.
func Bytes6(parts [8]uint16) (bytes [16]byte) {
	for index, part := range parts {
		bytes[2*index], bytes[2*index+1] = byte(part>>8), byte(part)
	}
	return bytes
}

// LookUp waits for the addresses of a name. Each has 4 or 16 bytes.
func LookUp(name string) (addresses [][]byte, status Status) {
	var started Result[Handle]
	resolveAddresses(network, name, unsafe.Pointer(&started))
	if started.Failed {
		return nil, Status{true, started.Code()}
	}
	defer dropLookUp(started.Value)

	for {
		var next Result[struct {
			exists bool
			_      uint8
			family uint8
			parts  [8]uint16
		}]
		nextAddress(started.Value, unsafe.Pointer(&next))

		switch {
		case next.Failed && next.Code() == WouldBlock:
			Await(subscribeLookUp(started.Value))
		case next.Failed:
			return nil, Status{true, next.Code()}
		case !next.Value.exists:
			return addresses, Status{}
		case next.Value.family == IPv4:
			bytes := *(*[4]byte)(unsafe.Pointer(&next.Value.parts))
			addresses = append(addresses, bytes[:])
		default:
			bytes := Bytes6(next.Value.parts)
			addresses = append(addresses, bytes[:])
		}
	}
}

//go:wasmimport wasi:sockets/instance-network@0.2.12 instance-network
func instanceNetwork() Handle

//go:wasmimport wasi:sockets/ip-name-lookup@0.2.12 resolve-addresses
//go:noescape
func resolveAddresses(network Handle, name string, result unsafe.Pointer)

//go:wasmimport wasi:sockets/ip-name-lookup@0.2.12 [method]resolve-address-stream.resolve-next-address
//go:noescape
func nextAddress(lookUp Handle, result unsafe.Pointer)

//go:wasmimport wasi:sockets/ip-name-lookup@0.2.12 [method]resolve-address-stream.subscribe
func subscribeLookUp(lookUp Handle) Handle

//go:wasmimport wasi:sockets/ip-name-lookup@0.2.12 [resource-drop]resolve-address-stream
func dropLookUp(lookUp Handle)
