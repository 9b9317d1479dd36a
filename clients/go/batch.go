package ternhttp

// This file holds the requests that travel together, and makes their callers wait. They share one
// buffer, one channel and one timer, which is much cheaper than having their own.

import (
	"container/list"
	"context"
	"sync/atomic"
	"time"
)

type request struct {
	start, end int32 // These locate its body within the batch's body.
	position   int32 // It is the request's index in an attempt.
	inDoubt    bool  // An attempt may have applied it, or may yet do so.
	isDone     bool
	reply      []byte
	err        *Error
}

// The client's mutex guards a batch until it is done. Once a lane has taken it, it no longer grows.
type batch struct {
	*route
	queue    *queue
	place    *list.Element // in its queue
	body     []byte        // the items as they are sent
	requests []request
	waiting  int           // the number of unfinished requests
	changed  chan struct{} // It is closed and replaced to wake the callers.
	timer    *time.Timer   // It wakes them at the first deadline that is not a context's.
	isDone   atomic.Bool   // Every request has finished, and no result changes any more.
	single   result        // It has the cursor and the value, if there is only one request.
}

// A ticket is a caller's place in a batch.
type ticket struct {
	batch    *batch
	index    int
	changed  chan struct{}
	deadline time.Time // It is zero if the context has one.
}

// add copies the body, because a batch may be repeated after the caller has reused its buffer.
// It returns the request's index.
func (b *batch) add(body []byte) int {
	b.body = appendItem(b.body, body)
	b.requests = append(b.requests, request{start: int32(len(b.body) - len(body)), end: int32(len(b.body))})
	b.waiting++
	return len(b.requests) - 1
}

// bodyOf returns the HTTP body for these requests, which are in their order.
func (b *batch) bodyOf(requests []*request) (body []byte) {
	if len(requests) == 1 {
		return b.body[requests[0].start:requests[0].end]
	}
	if len(requests) == len(b.requests) {
		return b.body
	}
	for _, r := range requests {
		body = appendItem(body, b.body[r.start:r.end])
	}
	return body
}

// finish keeps only a request's first result. It does not wake the caller.
func (b *batch) finish(r *request, with *result) {
	if r.isDone {
		return
	}
	if with.err != nil {
		own := *with.err
		if own.isRefusal() && b.writes && r.inDoubt {
			own.Status = OutcomeUnknown
		}
		r.err = &own
	} else if len(b.requests) == 1 {
		b.single = *with
	}
	r.reply, r.isDone = with.body, true
	if b.waiting--; b.waiting == 0 {
		b.queue.waiting.Remove(b.place)
		if b.timer != nil {
			b.timer.Stop()
		}
		b.isDone.Store(true)
	}
}

func (b *batch) wake() {
	close(b.changed)
	b.changed = make(chan struct{})
}

// wakeAt keeps the first deadline, which is the earliest. It needs the mutex.
func (c *Client) wakeAt(b *batch, deadline time.Time) {
	if b.timer == nil {
		b.timer = time.AfterFunc(time.Until(deadline), func() {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			b.wake()
			b.timer = nil
		})
	}
}

// awaitAlone serves a caller that was woken before its whole batch had finished.
func (c *Client) awaitAlone(ctx context.Context, t *ticket) *request {
	if !t.deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, t.deadline)
		defer cancel()
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	b := t.batch
	for !b.requests[t.index].isDone && ctx.Err() == nil {
		changed := b.changed
		c.unlocked(func() { sleep(ctx, changed) })
	}
	if r := &b.requests[t.index]; !r.isDone {
		b.finish(r, &result{err: c.interruption(ctx.Err())})
	}
	finished := b.requests[t.index] // The batch may still move its requests.
	return &finished
}

func sleep(ctx context.Context, until chan struct{}) {
	if cancelled := ctx.Done(); cancelled == nil {
		<-until
	} else {
		select {
		case <-until:
		case <-cancelled:
		}
	}
}
