//go:build wasip1

// The network interfaces of a task: the loopback, and one with its addresses in the cluster.

package net

import "internal/wasi"

var (
	loopbackOfTask   = Interface{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagRunning | FlagLoopback}
	clusterInterface = Interface{Index: 2, MTU: 1500, Name: "eth0", Flags: FlagUp | FlagRunning}
)

// Index 0 stands for all interfaces.
func interfaceTable(index int) (found []Interface, err error) {
	for _, candidate := range []Interface{loopbackOfTask, clusterInterface} {
		if index == 0 || index == candidate.Index {
			found = append(found, candidate)
		}
	}
	return found, nil
}

// Nil stands for all interfaces.
func interfaceAddrTable(wanted *Interface) (found []Addr, err error) {
	if wanted == nil || wanted.Index == loopbackOfTask.Index {
		found = append(found, &IPNet{IPv4(127, 0, 0, 1), CIDRMask(8, 32)}, &IPNet{IPv6loopback, CIDRMask(128, 128)})
	}
	if wanted != nil && wanted.Index != clusterInterface.Index {
		return found, nil
	}

	own, _ := wasi.LookUp(wasi.Hostname())
	for _, ip := range own {
		if bits := 8 * len(ip); !IP(ip).IsLoopback() {
			found = append(found, &IPNet{IP(ip).To16(), CIDRMask(bits, bits)})
		}
	}
	return found, nil
}

func interfaceMulticastAddrTable(*Interface) ([]Addr, error) {
	return nil, nil
}
