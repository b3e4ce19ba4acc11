//go:build wasip1

// The event loop. Go's scheduler does not know wasi:io, and a blocking call would stop every
// goroutine. So goroutines wait on channels, and the loop blocks only when none of them can run.

package adapter

import (
	"context"
	"maps"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"time"

	clock "{{module}}/bookshop/generated/wasi_clocks_0_2_12_monotonic_clock"
	poll "{{module}}/bookshop/generated/wasi_io_poll"
)

// How often the loop checks for I/O while goroutines keep running.
const busyPollInterval = time.Millisecond

var (
	// Keeps a pollable from being dropped while the loop polls it.
	polling  sync.Mutex
	waiting  = map[*poll.Pollable]chan struct{}{}
	runnable = []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
)

// await blocks the goroutine until event is ready or ctx ends, and then drops event.
func await(ctx context.Context, event *poll.Pollable) error {
	ready := make(chan struct{})
	polling.Lock()
	waiting[event] = ready
	polling.Unlock()
	select {
	case <-ready:
	case <-ctx.Done():
	}
	polling.Lock()
	defer polling.Unlock()
	delete(waiting, event)
	event.Drop()
	return context.Cause(ctx)
}

// run returns when task has returned and no goroutine can run or waits for I/O.
func run(task func()) {
	isDone := false
	go func() {
		defer func() { isDone = true }()
		task()
	}()
	for polledAt := nanotime(); ; {
		runtime.Gosched()
		wakeAt := nextTimer()
		metrics.Read(runnable)
		switch {
		case runnable[0].Value.Uint64() > 0:
			if now := nanotime(); len(waiting) > 0 && now-polledAt > int64(busyPollInterval) {
				polledAt = now
				wake(now)
			}
		case collectorPhase != 0:
			// Goroutines may be waiting for the collector, which finishes when the scheduler is idle.
			time.Sleep(50 * time.Microsecond)
		case len(waiting) == 0 && isDone:
			return
		case len(waiting) == 0 && wakeAt == math.MaxInt64:
			deadlock()
		default:
			wake(wakeAt)
		}
	}
}

// wake blocks until an event is ready or until deadline, and wakes the goroutines of ready events.
func wake(deadline int64) {
	polling.Lock()
	defer polling.Unlock()
	events := slices.Collect(maps.Keys(waiting))
	if deadline != math.MaxInt64 {
		timer := clock.SubscribeDuration(uint64(max(0, deadline-nanotime())))
		defer timer.Drop()
		events = append(events, timer)
	}
	if len(events) == 0 {
		return
	}
	for _, index := range poll.Poll(events) {
		if ready, ok := waiting[events[index]]; ok {
			delete(waiting, events[index])
			close(ready)
		}
	}
}

func deadlock() {
	debug.SetTraceback("all")
	if server == nil {
		panic("main is blocked and has started no net/http server: call http.ListenAndServe")
	}
	panic("all goroutines are blocked: an instance serves one request at a time, so a handler cannot wait for another request")
}
