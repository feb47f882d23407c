// Adds the allocator that a component needs to a module from Go's linker. overlay/runtime/host_wasip1.go says why.
//
// The format is at https://webassembly.github.io/spec/core/binary/. Everything new is appended, so no index changes.

package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

const (
	preamble  = "\x00asm\x01\x00\x00\x00"
	pageBytes = 1 << 16
	// The adapter for WASI preview 1 allocates its stack and its state before Go first prepares its arena.
	adapterPages = 2
	// The addresses of the fields of hostControl.
	nextAddress, endAddress = 4096, 4100
)

// The ids of sections.
const (
	types     = 1
	imports   = 2
	functions = 3
	memories  = 5
	exports   = 7
	code      = 10
	data      = 11
)

const (
	i32         = 0x7f
	unreachable = 0x00
	opIf        = 0x04
	end         = 0x0b
	localGet    = 0x20
	localTee    = 0x22
	i32Load     = 0x28
	i32Store    = 0x36
	i32Const    = 0x41
	i32GtU      = 0x4b
	i32Add      = 0x6a
	i32Sub      = 0x6b
	i32And      = 0x71
)

// A section has its content without its size.
type section struct {
	id      byte
	content []byte
}

func withAllocator(module []byte) ([]byte, error) {
	sections, byID := split(module)
	for _, id := range []byte{types, imports, functions, memories, exports, code, data} {
		if byID[id] == nil || len(byID[id].content) < 3 {
			return nil, errors.New("the linker has written an unexpected module: install Go 1.26 or 1.27")
		}
	}

	// There is one memory without a maximum, and each import is a function.
	pages, _ := binary.Uvarint(byID[memories].content[2:])
	byID[memories].content = binary.AppendUvarint([]byte{1, 0}, pages+adapterPages)
	signature := byID[types].add([]byte{0x60, 4, i32, i32, i32, i32, 1, i32})
	function := byID[imports].count() + byID[functions].add(binary.AppendUvarint(nil, signature))
	byID[code].add(sized(allocator()))
	byID[exports].add(binary.AppendUvarint(append(sized([]byte("cabi_realloc")), 0), function))

	control := []uint32{uint32(pages * pageBytes), uint32((pages + adapterPages) * pageBytes), 0}
	if hasFunction(module, "net.(*ListenConfig).Listen") || hasFunction(module, "net.ListenTCP") {
		control[2] = 1
	}
	initial, _ := binary.Append(nil, binary.LittleEndian, control)
	byID[data].content = joined(byID[data].content)
	byID[data].add(segment{nextAddress, initial}.encoded())

	result := []byte(preamble)
	for _, section := range sections {
		result = append(append(result, section.id), sized(section.content)...)
	}
	return result, nil
}

// allocator returns a function (old, oldSize, alignment, size) that only ever moves on. The host never resizes.
func allocator() []byte {
	const noLocals, start, alignment, size, aligned, noResult = 0, 0, 2, 3, 2, 0x40
	load := func(address uint64) []byte { return append(constant(address), i32Load, aligned, 0) }

	return slices.Concat(
		[]byte{noLocals},
		// next = (start = (next + alignment - 1) & -alignment) + size
		constant(nextAddress),
		load(nextAddress), []byte{localGet, alignment, i32Add, i32Const, 1, i32Sub},
		[]byte{i32Const, 0, localGet, alignment, i32Sub, i32And, localTee, start},
		[]byte{localGet, size, i32Add, i32Store, aligned, 0},
		// if next > end, trap
		load(nextAddress), load(endAddress), []byte{i32GtU, opIf, noResult, unreachable, end},
		[]byte{localGet, start, end},
	)
}

// hasFunction reports whether the linker has kept a function. The table for stack traces has the name of each.
func hasFunction(module []byte, name string) bool {
	return bytes.Contains(module, []byte("\x00"+name+"\x00"))
}

// split stops at a section that is cut off.
func split(module []byte) (sections []*section, byID map[byte]*section) {
	byID = map[byte]*section{}
	for rest := module[len(preamble):]; len(rest) > 0; {
		size, length := binary.Uvarint(rest[1:])
		if length <= 0 || size > uint64(len(rest)-1-length) {
			break
		}

		next := &section{rest[0], rest[1+length:][:size]}
		sections, byID[next.id], rest = append(sections, next), next, rest[1+length:][size:]
	}
	return sections, byID
}

func (s *section) count() uint64 {
	count, _ := binary.Uvarint(s.content)
	return count
}

// add returns the index of the entry.
func (s *section) add(entry []byte) uint64 {
	count, length := binary.Uvarint(s.content)
	s.content = slices.Concat(binary.AppendUvarint(nil, count+1), s.content[length:], entry)
	return count
}

func sized(content []byte) []byte {
	return append(binary.AppendUvarint(nil, uint64(len(content))), content...)
}

// constant has a signed number, whose last digit must therefore be below 64.
func constant(value uint64) []byte {
	encoded := binary.AppendUvarint([]byte{i32Const}, value)
	if last := len(encoded) - 1; encoded[last] >= 0x40 {
		return append(encoded[:last], encoded[last]|0x80, 0)
	}
	return encoded
}
