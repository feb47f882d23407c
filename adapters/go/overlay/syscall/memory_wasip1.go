//go:build wasip1

// Libraries use anonymous maps as large buffers. A file cannot be mapped.

package syscall

const (
	PROT_READ     = 0x1
	PROT_WRITE    = 0x2
	MAP_SHARED    = 0x1
	MAP_PRIVATE   = 0x2
	MAP_ANON      = 0x20
	MAP_ANONYMOUS = MAP_ANON
)

func Mmap(fd int, offset int64, length, prot, flags int) ([]byte, error) {
	switch {
	case flags&MAP_ANON == 0:
		return nil, ENODEV
	case length <= 0:
		return nil, EINVAL
	}
	return make([]byte, length), nil
}

// Munmap leaves the memory to the garbage collector.
func Munmap([]byte) error {
	return nil
}
