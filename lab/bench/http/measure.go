package main

import (
	"fmt"
	"sort"
	"sync/atomic"
	"time"
)

const (
	keys        = 1000
	messageSize = 32
)

// figures has one value of each figure for each round.
type figures map[string][]float64

// A request uses one of the keys.
type request func(key int) error

type measurement struct {
	name   string
	method func(request) (float64, error)
	of     request
}

func (f figures) add(name string, value float64) { f[name] = append(f[name], value) }

func (f figures) measure(measurements []measurement) error {
	for _, m := range measurements {
		value, err := m.method(m.of)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		f.add(m.name, value)
	}
	return nil
}

func duration() time.Duration { return time.Duration(*seconds * float64(time.Second)) }

func quantile(values []float64, share float64) float64 {
	sorted := append([]float64(nil), values...)
	sort.Float64s(sorted)
	return sorted[int(share*float64(len(sorted)-1)+0.5)]
}

// latency returns the median of one caller, in microseconds.
func latency(do request) (float64, error) {
	if err := do(0); err != nil { // The first one connects.
		return 0, err
	}
	var times []float64
	for end := time.Now().Add(duration()); times == nil || time.Now().Before(end); {
		begin := time.Now()
		if err := do(len(times) % keys); err != nil {
			return 0, err
		}
		times = append(times, time.Since(begin).Seconds()*1e6)
	}
	return quantile(times, 0.5), nil
}

// throughput returns the requests per second of all callers.
func throughput(do request) (_ float64, failure error) {
	var count atomic.Int64
	results, begin := make(chan error), time.Now()
	for caller := 0; caller < *callers; caller++ {
		go func(key int) {
			for {
				err := do(key)
				count.Add(1)
				if err != nil || time.Since(begin) > duration() {
					results <- err
					return
				}
			}
		}(caller % keys)
	}
	for caller := 0; caller < *callers; caller++ {
		if err := <-results; err != nil {
			failure = err
		}
	}
	return float64(count.Load()) / time.Since(begin).Seconds(), failure
}
