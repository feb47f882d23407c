// Joins the data segments of a module. The linker writes as many as an engine accepts, so none could be added.

package main

import (
	"encoding/binary"
	"slices"
)

// Segments with fewer zeros between them become one.
const gapBytesMin = 256

type segment struct {
	address uint64
	content []byte
}

// joined takes and returns the content of a section whose segments are active, and sorted by their address.
func joined(content []byte) []byte {
	var segments []segment
	next := func() uint64 {
		// An address is positive, so its signed encoding can be read as an unsigned one.
		number, length := binary.Uvarint(content)
		content = content[length:]
		return number
	}

	for range next() {
		_, _, address, _, size := next(), next(), next(), next(), next()
		if last := len(segments) - 1; last >= 0 && address-segments[last].end() < gapBytesMin {
			zeros := make([]byte, address-segments[last].end())
			segments[last].content = append(append(segments[last].content, zeros...), content[:size]...)
		} else {
			segments = append(segments, segment{address, slices.Clone(content[:size])})
		}
		content = content[size:]
	}

	result := binary.AppendUvarint(nil, uint64(len(segments)))
	for _, segment := range segments {
		result = append(result, segment.encoded()...)
	}
	return result
}

func (s segment) end() uint64 {
	return s.address + uint64(len(s.content))
}

func (s segment) encoded() []byte {
	return slices.Concat([]byte{0}, constant(s.address), []byte{end}, sized(s.content))
}
