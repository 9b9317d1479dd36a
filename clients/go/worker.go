package ternhttp

// This file handles the events ahead of a consumer's loop, which still reports their results in order.

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	leastWindow  = 1024
	longestDelay = time.Minute
)

// Worker says how ConsumeWith runs its handler. Results reach the service in the order of their events.
type Worker struct {
	// Concurrency is the number of handlers that run at once. The default is 1.
	Concurrency int
	// Key is optional. Events with the same key are handled in order. Without it, only those of a
	// Worker with a Concurrency of 1 are.
	Key func(Event) string
	// Attempts is how often a failing handler runs for one event. The default is 1.
	Attempts int
	// RetryDelay doubles with each attempt, up to a minute. The default is 100 ms.
	RetryDelay time.Duration
	// OnFailure returns the result of an event whose last attempt has failed. Without it, the loop ends.
	OnFailure func(Event, error) (result []byte, err error)
}

// ConsumeWith is Consume with concurrent handlers and retries. It returns once no handler runs.
func (c *Client) ConsumeWith(ctx context.Context, name string, worker Worker, handle Handler) error {
	if worker.Concurrency < 0 || worker.Attempts < 0 || worker.RetryDelay < 0 {
		return errors.New("tern: Concurrency, Attempts and RetryDelay must not be negative")
	}
	if worker.Concurrency == 0 {
		worker.Concurrency = 1
	}
	setDefault(&worker.RetryDelay, 100*time.Millisecond)
	ctx, cancel := context.WithCancel(ctx)
	p := &pool{
		Worker: worker, client: c, handle: handle,
		slots: make(chan struct{}, worker.Concurrency), hasRoom: make(chan struct{}, 1),
		jobs: map[uint64]*job{}, lastOfKey: map[string]*job{},
	}
	defer p.running.Wait()
	defer cancel()
	return c.Consume(ctx, name, p.resultOf)
}

type job struct {
	done   chan struct{}
	result []byte
	err    error
}

type pool struct {
	Worker
	client         *Client
	handle         Handler
	slots, hasRoom chan struct{}
	running        sync.WaitGroup

	mutex          sync.Mutex
	jobs           map[uint64]*job // by the sequence of their event
	lastOfKey      map[string]*job
	wanted, newest uint64
	isReading      bool
}

func (p *pool) resultOf(ctx context.Context, event Event) ([]byte, error) {
	p.mutex.Lock()
	if event.Sequence > p.wanted { // Another worker may have moved the consumer past some events.
		for sequence := range p.jobs {
			if sequence < event.Sequence {
				delete(p.jobs, sequence)
			}
		}
	}
	p.wanted = event.Sequence + 1
	if p.jobs[event.Sequence] == nil {
		p.start(ctx, event)
	}
	j := p.jobs[event.Sequence]
	delete(p.jobs, event.Sequence)
	if !p.isReading {
		p.isReading = true
		p.running.Add(1)
		go p.readAhead(ctx, event.Cursor)
	}
	p.mutex.Unlock()
	select {
	case p.hasRoom <- struct{}{}:
	default:
	}
	<-j.done
	return j.result, j.err
}

// readAhead ends at any error, which the consumer's loop meets too.
func (p *pool) readAhead(ctx context.Context, after Cursor) {
	defer p.running.Done()
	p.client.Events(ctx, after)(func(event Event, err error) bool {
		for err == nil && !p.offer(ctx, event) {
			select {
			case <-p.hasRoom:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return err == nil
	})
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.isReading = false
}

// offer returns false while the window is full.
func (p *pool) offer(ctx context.Context, event Event) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if len(p.jobs) >= leastWindow && len(p.jobs) >= 4*p.Concurrency {
		return false
	}
	if event.Sequence > p.newest {
		p.start(ctx, event)
	}
	return true
}

// start needs the mutex. A job that fails also stops the later ones of its key.
func (p *pool) start(ctx context.Context, event Event) {
	key := ""
	if p.Key != nil {
		key = p.Key(event)
	} else if p.Concurrency > 1 {
		key = string(event.Cursor)
	}
	j, earlier := &job{done: make(chan struct{})}, p.lastOfKey[key]
	p.jobs[event.Sequence], p.lastOfKey[key] = j, j
	if event.Sequence > p.newest {
		p.newest = event.Sequence
	}
	p.running.Add(1)
	go func() {
		defer p.running.Done()
		defer close(j.done)
		if earlier != nil {
			<-earlier.done
			j.err = earlier.err
		}
		if j.err == nil {
			j.result, j.err = p.attempt(ctx, event)
		}
		p.mutex.Lock()
		defer p.mutex.Unlock()
		if j.err == nil && p.lastOfKey[key] == j {
			delete(p.lastOfKey, key)
		}
	}()
}

func (p *pool) attempt(ctx context.Context, event Event) (result []byte, err error) {
	for attempt, delay := 1, p.RetryDelay; ; attempt++ {
		p.slots <- struct{}{}
		if err = ctx.Err(); err == nil {
			result, err = p.handle(ctx, event)
		}
		<-p.slots
		isLast := attempt >= p.Attempts
		if err == nil || ctx.Err() != nil || isLast && p.OnFailure == nil {
			return result, err
		}
		if isLast {
			return p.OnFailure(event, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(delay):
		}
		if delay < longestDelay {
			if delay *= 2; delay > longestDelay {
				delay = longestDelay
			}
		}
	}
}
