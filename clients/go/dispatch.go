package ternhttp

// This file queues batches and retries them across members. ../README.md states the rules.

import (
	"container/list"
	"context"
	crand "crypto/rand"
	"encoding/hex"
	"errors"
	"math/rand"
	"net"
	"runtime"
	"time"
)

const (
	batchLanes   = 4
	singleLanes  = 256
	maxSpareBody = 128 << 10
	firstPause   = 20 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

type route struct {
	method, path string
	headers      map[string]string
	maxBody      int
	writes       bool
	longPoll     time.Duration
	decode       func(result) (any, error)
}

type lane struct {
	key         string
	sequence    uint64
	isRepeating bool     // It asks again for replies that were left out of a response.
	results     []result // It keeps its memory from one attempt to the next.
}

// emptyResults returns count results, which are valid until its next call.
func (l *lane) emptyResults(count int) []result {
	for i := range l.results {
		l.results[i] = result{}
	}
	if count > cap(l.results) {
		l.results = make([]result, count)
	}
	l.results = l.results[:count]
	return l.results
}

// A queue holds only batches for which a caller is waiting, which bounds its length.
type queue struct {
	maxLanes           int
	maxItems           int // It is lower while the replies are long.
	isKeyed, isBatched bool
	waiting            list.List
	spareBody          []byte // A batch grows in these two, and then gets copies of the right size.
	spareRequests      []request
	idleLanes          []*lane
	busyLanes          int
}

func (q *queue) takeLane() (*lane, error) {
	taken := &lane{}
	if last := len(q.idleLanes) - 1; last >= 0 {
		taken, q.idleLanes = q.idleLanes[last], q.idleLanes[:last]
	} else if q.isKeyed {
		var key [16]byte
		if _, err := crand.Read(key[:]); err != nil {
			return nil, unavailable(NotApplied, "cannot choose a random key: %v", err)
		}
		taken.key = hex.EncodeToString(key[:])
	}
	q.busyLanes++
	return taken, nil
}

// batchFor returns the newest batch if it has room for an item of this size, and otherwise a new one.
func (q *queue) batchFor(to *route, size int) *batch {
	if newest := q.waiting.Back(); newest != nil {
		if b := newest.Value.(*batch); len(b.requests) < q.maxItems && len(b.body)+size <= maxBody {
			return b
		}
	}
	b := &batch{route: to, queue: q, changed: make(chan struct{}), body: q.spareBody, requests: q.spareRequests}
	q.spareBody, q.spareRequests, b.place = nil, nil, q.waiting.PushBack(b)
	return b
}

func (q *queue) take(place *list.Element) *batch {
	b := q.waiting.Remove(place).(*batch)
	if cap(b.body) <= maxSpareBody {
		q.spareBody, b.body = b.body[:0], append([]byte(nil), b.body...)
		q.spareRequests, b.requests = b.requests[:0], append([]request(nil), b.requests...)
	}
	return b
}

// fitBatches sizes the next batches by the longest of these replies.
func (q *queue) fitBatches(results []result) {
	longest := -1
	for _, each := range results {
		if each.err == nil && len(each.body) > longest {
			longest = len(each.body)
		}
	}
	if q.isBatched && longest >= 0 {
		if q.maxItems = batchReplyBytes/(longest+1) + 1; q.maxItems > maxBatchItems {
			q.maxItems = maxBatchItems
		}
	}
}

// run returns the reply. If the queue is not batched, it also returns the rest of the result.
func (c *Client) run(ctx context.Context, q *queue, to *route, body []byte) ([]byte, *result, error) {
	t, err := c.submit(ctx, q, to, body)
	if err != nil {
		return nil, &result{}, err
	}
	sleep(ctx, t.changed)
	var r *request
	if t.batch.isDone.Load() {
		r = &t.batch.requests[t.index]
	} else {
		r = c.awaitAlone(ctx, &t)
	}
	if r.err != nil {
		return nil, &result{}, r.err
	}
	return r.reply, &t.batch.single, nil
}

func (c *Client) submit(ctx context.Context, q *queue, to *route, body []byte) (ticket, error) {
	if len(body) > to.maxBody {
		return ticket{}, invalid("the request has %d bytes, and the limit is %d", len(body), to.maxBody)
	}
	var deadline time.Time
	if _, ok := ctx.Deadline(); !ok {
		deadline = time.Now().Add(c.config.Timeout + to.longPoll)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if err := ctx.Err(); err != nil {
		return ticket{}, c.interruption(err)
	}
	if q.busyLanes < q.maxLanes {
		l, err := q.takeLane()
		if err != nil {
			return ticket{}, err
		}
		go c.drain(q, l)
	}
	b := q.batchFor(to, itemHeader+len(body))
	if !deadline.IsZero() {
		c.wakeAt(b, deadline)
	}
	return ticket{b, b.add(body), b.changed, deadline}, nil
}

// interruption says why a request ends without a result. The mutex must be held.
func (c *Client) interruption(cause error) *Error {
	switch {
	case errors.Is(cause, context.Canceled):
		return &Error{Code: "cancelled", Status: NotApplied, Message: "the request was cancelled", cause: cause}
	case c.lifetime.Err() != nil:
		return &Error{Code: "closed", Status: NotApplied, Message: "the client is closed"}
	}
	err := unavailable(NotApplied, "no member replied in time%s", c.lastFailure)
	err.cause = context.DeadlineExceeded
	return err
}

func (c *Client) drain(q *queue, l *lane) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for q.waiting.Len() > 0 {
		if q.busyLanes > 1 && len(q.waiting.Front().Value.(*batch).requests) < q.maxItems {
			c.unlocked(runtime.Gosched) // Callers that have just been woken can then join this batch.
		}
		if oldest := q.waiting.Front(); oldest != nil {
			c.deliver(q.take(oldest), l)
		}
	}
	l.emptyResults(0) // An idle lane keeps no replies alive.
	q.busyLanes--
	q.idleLanes = append(q.idleLanes, l)
}

func (c *Client) unlocked(wait func()) {
	c.mutex.Unlock()
	defer c.mutex.Lock()
	wait()
}

// deliver finishes every request of a batch. It holds the mutex except while it waits.
func (c *Client) deliver(b *batch, l *lane) {
	all := make([]*request, len(b.requests))
	for i := range all {
		all[i] = &b.requests[i]
	}
	// There are several parts only if the replies have become longer since the batch was filled.
	for part := b.queue.next(all); len(part) > 0; part = b.queue.next(all) {
		begin := time.Now()
		l.isRepeating = false
		for rest := part; len(rest) > 0; rest = b.queue.next(part) {
			c.send(b, rest, l, begin)
			l.isRepeating = true
		}
	}
}

// next returns as many of the unfinished requests as one attempt may have.
func (q *queue) next(requests []*request) []*request {
	if requests = unfinished(requests); len(requests) > q.maxItems {
		return requests[:q.maxItems]
	}
	return requests
}

// send finishes the requests, except those whose replies are left out of the response.
func (c *Client) send(b *batch, requests []*request, l *lane, begin time.Time) {
	pause, isPinned, isRestamped := firstPause, l.isRepeating, false
	for attempts, refusals := 1, 0; c.mayAttempt(begin); attempts++ {
		wanted := unfinished(requests)
		if len(wanted) == 0 {
			return
		}
		if !isPinned {
			requests = wanted
			l.sequence++
			for i, r := range requests {
				r.position, r.inDoubt = int32(i), true
			}
		}
		member := c.preferred
		var results []result
		var wasResent bool
		var reached net.Addr
		c.unlocked(func() {
			results, wasResent, reached = c.attempt(c.members[member], b, requests, l, c.stamps.before(begin))
		})
		if first := results[0].err; first == nil || !first.isFromProxy {
			refusals = 0
		} else if refusals++; refusals == len(c.members) {
			first.isFromProxy = false // All members are refused, so the error is final.
		}
		b.queue.fitBatches(results)
		var failure *Error
		if failure, isPinned = b.settle(requests, results, isPinned || wasResent); failure == nil {
			c.lastFailure = ""
			return
		}
		c.lastFailure = "; " + c.members[member] + ": " + failure.Message
		if failure.Code == "too_old" && !isRestamped {
			isRestamped = true // The refusal has brought a fresh stamp.
			continue
		}
		if c.preferred == member {
			c.preferred = (member + 1) % len(c.members)
		}
		c.unlocked(func() { c.leave(reached) })
		if attempts%len(c.members) == 0 {
			c.unlocked(func() { time.Sleep(pause - time.Duration(rand.Int63n(int64(pause/2)))) })
			if pause *= 2; pause > longestPause {
				pause = longestPause
			}
		}
	}
	for _, r := range requests {
		b.finish(r, &result{err: c.interruption(nil)})
	}
	b.wake()
}

func (c *Client) mayAttempt(begin time.Time) bool {
	return c.lifetime.Err() == nil && age(begin) <= c.config.KeyLifetime/2
}

func unfinished(requests []*request) []*request {
	count := 0
	for _, r := range requests {
		if !r.isDone {
			count++
		}
	}
	if count == len(requests) {
		return requests
	}
	wanted := make([]*request, 0, count)
	for _, r := range requests {
		if !r.isDone {
			wanted = append(wanted, r)
		}
	}
	return wanted
}

// settle hands out the results that are final, and returns the reason for a retry if there is one.
func (b *batch) settle(requests []*request, results []result, wasPinned bool) (failure *Error, isPinned bool) {
	allRefused := true
	for _, each := range results {
		allRefused = allRefused && each.err.isRefusal()
		if each.err.needsRetry() {
			failure = each.err
		}
	}
	isPinned = wasPinned || failure != nil && !allRefused
	waiting := b.waiting
	for i := range results {
		each := &results[i]
		requests[i].inDoubt = isPinned || each.isLeftOut
		if !each.isLeftOut && (failure == nil || !each.err.needsRetry() && !each.err.isRefusal()) {
			b.finish(requests[i], each)
		}
	}
	if b.waiting < waiting {
		b.wake()
	}
	return failure, isPinned
}
