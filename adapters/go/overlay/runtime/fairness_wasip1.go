//go:build wasip1

// Elsewhere, a thread of the runtime ends long turns and polls the network for a busy scheduler. Here, the
// allocator and the scheduler do that themselves. A loop that neither allocates nor waits keeps its turn.

package runtime

const (
	turnMaxNs = 10e6

	// The clock is a call of the host, so it is read only once in so many spans or turns.
	spansPerCheck = 16
	turnsPerCheck = 32
)

var (
	refilledSpans uint32
	longTurn      struct {
		tick     uint32
		sinceNs  int64
		hasEnded bool
	}
)

// limitTurn runs whenever the allocator needs a new span.
func limitTurn() {
	refilledSpans++
	mp := getg().m
	if refilledSpans%spansPerCheck != 0 || mp.curg == nil || mp.p == 0 {
		return
	}

	tick, now := mp.p.ptr().schedtick, nanotime()
	if longTurn.tick != tick {
		longTurn.tick, longTurn.sinceNs = tick, now
	} else if now-longTurn.sinceNs > turnMaxNs {
		mp.curg.preempt, mp.curg.stackguard0 = true, stackPreempt
		longTurn.hasEnded = true
	}
}

// pollIfOverdue runs before the scheduler chooses a goroutine.
func pollIfOverdue(pp *p) {
	if pp.schedtick%turnsPerCheck != 0 && !longTurn.hasEnded {
		return
	}

	longTurn.hasEnded = false
	if netpollinited() && netpollAnyWaiters() && nanotime()-lastPollNs > turnMaxNs {
		runnable, delta := netpoll(0)
		injectglist(&runnable)
		netpollAdjustWaiters(delta)
	}
}
