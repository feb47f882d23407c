//go:build wasip1

// Delivers SIGTERM when the task is asked to stop, and the signals that the program sends to itself.

package signal

import (
	"internal/wasi"
	"os"
	"sync"
	"syscall"
)

const numSig = 65

type disposition uint8

const (
	usual disposition = iota
	handled
	ignored
)

var (
	dispositions [numSig]disposition

	// The node gives time only to a program that listens for its stop. It drains and ends the others itself.
	listenForStop = sync.OnceFunc(func() {
		stop := wasi.SubscribeStop()
		go func() {
			wasi.Await(stop)
			syscall.Kill(syscall.Getpid(), syscall.SIGTERM)
		}()
	})
)

func init() {
	syscall.RaiseSignal = func(signal syscall.Signal) bool {
		if signum(signal) < 0 || signal == syscall.SIGKILL || dispositions[signal] == usual {
			return false
		}
		process(signal)
		return true
	}
}

// signum returns -1 for what is no signal.
func signum(signal os.Signal) int {
	if number, isSignal := signal.(syscall.Signal); isSignal && number < numSig {
		return int(number)
	}
	return -1
}

func enableSignal(number int) {
	dispositions[number] = handled
	if number == int(syscall.SIGTERM) {
		listenForStop()
	}
}

func disableSignal(number int) {
	dispositions[number] = usual
}

func ignoreSignal(number int) {
	dispositions[number] = ignored
}

func signalIgnored(number int) bool {
	return dispositions[number] == ignored
}
