//go:build wasip1

// The modes of files, which travel in their times. host/engine/src/guest/capability/files/modes.rs describes that.

package syscall

import "sync"

const (
	maskRequest = 9_000_000_000 + iota
	nextRequest
	changeRequest
)

// For requests that concern no file.
const noFile = "/dev/null"

var (
	// False on a node older than 0.6.
	hasModes bool
	mask     = 0o022
	// The node gives a mode to the next file that any goroutine creates.
	creation sync.Mutex
)

//go:wasmimport wasi_snapshot_preview1 fd_filestat_set_times
func fd_filestat_set_times(fd int32, atim timestamp, mtim timestamp, fstflags fstflags) Errno

func init() {
	if digits, isSet := Getenv("MINICLOUD_UMASK"); isSet {
		mask = 0
		for _, digit := range digits {
			mask = mask<<3 | int(digit-'0')
		}
		Unsetenv("MINICLOUD_UMASK")
	}
	hasModes = requestAt(noFile, maskRequest, uint32(mask)) == nil
}

func Umask(next int) (previous int) {
	previous, mask = mask, next&0o777
	requestAt(noFile, maskRequest, uint32(mask))
	return previous
}

func Chmod(path string, mode uint32) error {
	if !hasModes || path == "" {
		return Stat(path, new(Stat_t))
	}
	return requestAt(path, changeRequest, mode)
}

func Fchmod(fd int, mode uint32) error {
	if !hasModes {
		return Fstat(fd, new(Stat_t))
	}
	return errnoErr(fd_filestat_set_times(int32(fd), changeRequest*1e9, timestamp(mode)*1e9, FILESTAT_SET_ATIM|FILESTAT_SET_MTIM))
}

// BeginOpening passes on the mode for a call that opens a file or creates a folder. Unlock the result after that call.
func BeginOpening(flags int, mode uint32) *sync.Mutex {
	creation.Lock()
	if hasModes && flags&O_CREATE != 0 {
		requestAt(noFile, nextRequest, mode)
	}
	return &creation
}

func setDefaultMode(st *Stat_t) {
	if setFixedMode(st); hasModes {
		st.Mode = int(st.Ctime % 10_000)
	}
}

func requestAt(path string, request timestamp, mode uint32) error {
	folder, name, length := preparePath(path)
	return errnoErr(path_filestat_set_times(folder, LOOKUP_SYMLINK_FOLLOW, name, length, request*1e9, timestamp(mode&0o7777)*1e9, FILESTAT_SET_ATIM|FILESTAT_SET_MTIM))
}
