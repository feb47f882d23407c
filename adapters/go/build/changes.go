// What changes in the files of the standard library. The folder "overlay" has the files that are added or replaced.

package main

// An edit replaces a text in the files that match a pattern. It adds no line, so stack traces stay right.
type edit struct {
	files, old, new string
}

// These simulate a network inside the program, or do nothing.
var removed = []string{
	"net/fd_fake.go",
	"net/fd_wasip1.go",
	"net/file_wasip1.go",
	"net/file_wasip1_test.go",
	"net/http/transport_default_wasm.go",
	"net/interface_stub.go",
	"net/net_fake.go",
	"net/net_fake_test.go",
	"net/sockopt_fake.go",
	"net/tcpsockopt_stub.go",
	"os/signal/signal_unix.go",
	"time/zoneinfo_wasip1.go",
}

// These files for other systems take their place. They need only the sockets of the package syscall.
var enabled = []string{
	"net/fd_posix.go",
	"net/fd_unix.go",
	"net/file_stub.go",
	"net/http/transport_default_other.go",
	"net/sock_posix.go",
	"net/sys_cloexec.go",
	"time/zoneinfo_unix.go",
}

// The adapter for WASI preview 1 would turn each exit code into 0 or 1.
const oldExit, newExit = "wasi_snapshot_preview1 proc_exit", "wasi:cli/exit@0.2.12 exit-with-code"

var edits = []edit{
	// The heap begins after the pages that module.go adds.
	{"runtime/os_wasm.go", "blocMax = uintptr(currentMemory()) * physPageSize", "blocMax = uintptr(currentMemory()) * physPageSize; bloc = blocMax"},
	{"runtime/os_wasip1.go", oldExit, newExit},
	{"runtime/mcache.go", "refill(spc spanClass) {", "refill(spc spanClass) { limitTurn()"},
	{"runtime/proc.go", "if pp.schedtick%61 == 0", "pollIfOverdue(pp); if pp.schedtick%61 == 0"},

	// The folder "overlay" has functions with the old names.
	{"syscall/fs_wasip1.go", "func Read(", "func readFile("},
	{"syscall/fs_wasip1.go", "func Write(", "func writeFile("},
	{"syscall/fs_wasip1.go", "func Close(", "func closeFile("},
	{"syscall/fs_wasip1.go", "func Chmod(", "func _("},
	{"syscall/fs_wasip1.go", "func Fchmod(", "func _("},
	{"syscall/fs_wasip1.go", "func setDefaultMode(", "func setFixedMode("},
	{"syscall/syscall_wasip1.go", "func Umask(", "func _("},
	{"syscall/syscall_wasip1.go", "func SetNonblock(", "func setFileNonblock("},
	{"syscall/syscall_wasip1.go", "func (e Errno) Error(", "func (e Errno) capitalised("},
	{"syscall/syscall_wasip1.go", "func Getpid(", "func _("},
	{"syscall/syscall_wasip1.go", "func Kill(", "func terminate("},
	{"syscall/syscall_wasip1.go", "func StartProcess(", "func _("},
	{"syscall/syscall_wasip1.go", "func Sysctl(", "func _("},
	{"net/lookup.go", "func (r *Resolver) dial(", "func (r *Resolver) dialServer("},
	{"net/lookup_unix.go", "func (r *Resolver) lookupIP(", "func (r *Resolver) lookupIPWithDNS("},
	{"net/lookup_unix.go", "func (r *Resolver) lookupHost(", "func (r *Resolver) _("},
	// WASI has no addresses of IPv4 inside IPv6, so a socket for ":53" must be one for IPv4.
	{"net/ipsock_posix.go", "\t\tp.ipv4MappedIPv6Enabled = true\n\t\treturn", "\n\t\treturn"},
	{"crypto/x509/root*.go", "func loadSystemRoots(", "func loadRootsOfImage("},

	{"syscall/fs_wasip1.go", "return openat(dirFd, pathPtr, pathLen,", "if fd, is := streamAt(path); is { return fd, nil }; return openat(dirFd, pathPtr, pathLen,"},

	// Files have modes.
	{"syscall/fs_wasip1.go", "var oflags oflags", "defer BeginOpening(openmode, perm).Unlock(); var oflags oflags"},
	{"syscall/fs_wasip1.go", "errno := path_create_directory(", "defer BeginOpening(O_CREATE, perm).Unlock(); errno := path_create_directory("},
	{"internal/syscall/unix/at_wasip1.go", "return errnoErr(path_create_directory(", "defer syscall.BeginOpening(syscall.O_CREATE, mode).Unlock(); return errnoErr(path_create_directory("},
	{"os/stat_wasip1.go", "fs.mode |= 0700", "fs.mode |= FileMode(fs.sys.Mode)&ModePerm | FileMode(fs.sys.Mode>>9)*ModeSticky"},
	{"os/stat_wasip1.go", "fs.mode |= 0600", "fs.mode |= FileMode(fs.sys.Mode) & ModePerm"},

	{"syscall/os_wasip1.go", oldExit, newExit},
	{"syscall/fs_wasip1.go", `Getenv("PWD")`, "initialFolder()"},
	{"syscall/fs_wasip1.go", "stringslite.HasPrefix(path, p.name)", "isInMount(path, p.name)"},
	{"os/exec/lp_wasm.go", "executable file not found in $PATH", "a task of minicloud cannot start other programs"},
	// No signal is ever on its way.
	{"os/signal/signal.go", "\tsignalWaitUntilIdle()", ""},
}
