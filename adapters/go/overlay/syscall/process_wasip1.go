//go:build wasip1

// What a program knows about itself.

package syscall

import (
	"internal/stringslite"
	"internal/wasi"
)

// ErrNoProcesses is the error of each attempt to start a program.
var ErrNoProcesses error = noProcesses{}

// RaiseSignal passes a signal to the handlers, and returns false if there is none. The package os/signal sets it.
var RaiseSignal = func(Signal) bool { return false }

type noProcesses struct{}

func (noProcesses) Error() string {
	return "a task of minicloud cannot start other programs"
}

func (noProcesses) Unwrap() error {
	return ENOSYS
}

// Error has the text of Linux, which programs compare. Go's own table for WASI begins each with a capital.
func (e Errno) Error() string {
	text := e.capitalised()
	if len(text) > 1 && 'A' <= text[0] && text[0] <= 'Z' && 'a' <= text[1] {
		return string(text[0]-'A'+'a') + text[1:]
	}
	return text
}

// The programs of a task share their files, and name some after their process.
var processID = func() int {
	var random [2]byte
	RandomGet(random[:])
	return 100 + int(random[0])<<8 + int(random[1])
}()

func Getpid() int {
	return processID
}

func Kill(pid int, signal Signal) error {
	// Another program of the task can have this id. If it counted as ended, a second worker would take its lock file.
	if signal == 0 && pid < 100+1<<16 {
		return nil
	}

	isOwn := pid <= 0 || pid == Getpid()
	if isOwn && RaiseSignal(signal) {
		return nil
	}
	return terminate(pid, signal)
}

func StartProcess(string, []string, *ProcAttr) (pid int, handle uintptr, err error) {
	return 0, 0, ErrNoProcesses
}

func Sysctl(key string) (string, error) {
	if key != "kern.hostname" {
		return "", ENOSYS
	}
	return wasi.Hostname(), nil
}

func initialFolder() (string, bool) {
	folder := wasi.InitialFolder()
	return folder, folder != ""
}

// isInMount replaces a check for a prefix, with which a mount at /data would also get the path /database.
func isInMount(path, mount string) bool {
	rest, isBelow := stringslite.CutPrefix(path, mount)
	return isBelow && (rest == "" || isAbs(rest) || isDir(mount))
}

// Servers call these only if their settings name a user, and a task has none.

func Setuid(int) error      { return ENOSYS }
func Setgid(int) error      { return ENOSYS }
func Setgroups([]int) error { return ENOSYS }
