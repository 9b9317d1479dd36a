package ternhttp

// This file batches requests and retries them across members. ../README.md states the rules.

import (
	"container/list"
	"context"
	crand "crypto/rand"
	"encoding/hex"
	"errors"
	"math/rand"
	"runtime"
	"time"
)

const (
	batchLanes   = 4
	singleLanes  = 256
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

type request struct {
	*route
	queue *queue
	body  []byte
	done  chan struct{}

	// The client's mutex guards these.
	position int  // in its batch
	inDoubt  bool // An attempt may have applied it, or may yet do so.
	isDone   bool
	result   result
	place    *list.Element // in its queue
	deadline time.Time     // This and the next two are set by watch.
	watched  *list.Element
	watchers *list.List
}

// finish keeps only the first result.
func (r *request) finish(with result) {
	if r.isDone {
		return
	}
	if with.err != nil {
		own := *with.err
		if own.isRefusal() && r.writes && r.inDoubt {
			own.Status = OutcomeUnknown
		}
		with.err = &own
	}
	if r.watched != nil {
		r.watchers.Remove(r.watched)
	}
	r.result, r.isDone = with, true
	close(r.done)
}

type lane struct {
	key         string
	sequence    uint64
	isRepeating bool // It asks again for replies that were left out of a response.
}

// A queue holds only requests whose callers are waiting, which bounds its length.
type queue struct {
	maxLanes           int
	maxItems           int // It is lower while the replies are long.
	isKeyed, isBatched bool
	waiting            list.List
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

func (q *queue) takeBatch() (batch []*request) {
	for size := 0; q.waiting.Len() > 0 && len(batch) < q.maxItems; {
		next := q.waiting.Front().Value.(*request)
		if size += itemHeader + len(next.body); size > maxBody && batch != nil {
			break
		}
		q.waiting.Remove(q.waiting.Front())
		batch = append(batch, next)
	}
	return batch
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

func (c *Client) run(ctx context.Context, q *queue, to *route, body []byte) (result, error) {
	if len(body) > to.maxBody {
		return result{}, invalid("the request has %d bytes, and the limit is %d", len(body), to.maxBody)
	}
	if _, ok := ctx.Deadline(); !ok && to.longPoll > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.config.Timeout+to.longPoll)
		defer cancel()
	}
	// A batch may be repeated after this caller has left and has reused its buffer.
	r := &request{route: to, queue: q, body: append([]byte(nil), body...), done: make(chan struct{})}
	if err := c.submit(ctx, r); err != nil {
		return result{}, err
	}
	if cancelled := ctx.Done(); cancelled == nil {
		<-r.done
	} else {
		select {
		case <-r.done:
		case <-cancelled:
			c.mutex.Lock()
			c.abandon(r, ctx.Err())
			c.mutex.Unlock()
		}
	}
	if r.result.err != nil {
		return result{}, r.result.err
	}
	return r.result, nil
}

func (c *Client) submit(ctx context.Context, r *request) error {
	_, hasDeadline := ctx.Deadline()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if err := ctx.Err(); err != nil {
		return c.interruption(err)
	}
	if q := r.queue; q.busyLanes < q.maxLanes {
		l, err := q.takeLane()
		if err != nil {
			return err
		}
		go c.drain(q, l)
	}
	r.place = r.queue.waiting.PushBack(r)
	if !hasDeadline {
		c.watch(r)
	}
	return nil
}

// abandon needs the mutex.
func (c *Client) abandon(r *request, cause error) {
	r.queue.waiting.Remove(r.place)
	r.finish(result{err: c.interruption(cause)})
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
		if q.busyLanes > 1 && q.waiting.Len() < q.maxItems {
			c.unlocked(runtime.Gosched) // Callers that have just been woken can then join this batch.
		}
		c.deliver(q, q.takeBatch(), l)
	}
	q.busyLanes--
	q.idleLanes = append(q.idleLanes, l)
}

func (c *Client) unlocked(wait func()) {
	c.mutex.Unlock()
	defer c.mutex.Lock()
	wait()
}

// deliver finishes every request of a batch. It holds the mutex except while it waits.
func (c *Client) deliver(q *queue, batch []*request, l *lane) {
	begin := time.Now()
	l.isRepeating = false
	c.send(q, batch, l, begin)
	l.isRepeating = true
	for rest := unfinished(batch); len(rest) > 0; rest = unfinished(batch) {
		if len(rest) > q.maxItems {
			rest = rest[:q.maxItems]
		}
		c.send(q, rest, l, begin)
	}
}

// send finishes every request, except those whose replies are left out of the response.
func (c *Client) send(q *queue, batch []*request, l *lane, begin time.Time) {
	pause, isPinned, isRestamped := firstPause, l.isRepeating, false
	for attempts, refusals := 1, 0; c.mayAttempt(begin); attempts++ {
		wanted := unfinished(batch)
		if len(wanted) == 0 {
			return
		}
		if !isPinned {
			batch = wanted
			l.sequence++
			for i, r := range batch {
				r.position, r.inDoubt = i, true
			}
		}
		member := c.preferred
		var results []result
		var wasResent bool
		c.unlocked(func() { results, wasResent = c.attempt(c.members[member], batch, l, c.stamps.before(begin)) })
		if first := results[0].err; first == nil || !first.isFromProxy {
			refusals = 0
		} else if refusals++; refusals == len(c.members) {
			first.isFromProxy = false // All members are refused, so the error is final.
		}
		q.fitBatches(results)
		var failure *Error
		if failure, isPinned = settle(batch, results, isPinned || wasResent); failure == nil {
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
		if attempts%len(c.members) == 0 {
			c.unlocked(func() { time.Sleep(pause - time.Duration(rand.Int63n(int64(pause/2)))) })
			if pause *= 2; pause > longestPause {
				pause = longestPause
			}
		}
	}
	for _, r := range batch {
		r.finish(result{err: c.interruption(nil)})
	}
}

func (c *Client) mayAttempt(begin time.Time) bool {
	return c.lifetime.Err() == nil && age(begin) <= c.config.KeyLifetime/2
}

func unfinished(batch []*request) []*request {
	wanted := make([]*request, 0, len(batch))
	for _, r := range batch {
		if !r.isDone {
			wanted = append(wanted, r)
		}
	}
	return wanted
}

// settle hands out the results that are final, and returns the reason for a retry if there is one.
func settle(batch []*request, results []result, wasPinned bool) (failure *Error, isPinned bool) {
	allRefused := true
	for _, each := range results {
		allRefused = allRefused && each.err.isRefusal()
		if each.err.needsRetry() {
			failure = each.err
		}
	}
	isPinned = wasPinned || failure != nil && !allRefused
	for i, each := range results {
		batch[i].inDoubt = isPinned || each.isLeftOut
		if !each.isLeftOut && (failure == nil || !each.err.needsRetry() && !each.err.isRefusal()) {
			batch[i].finish(each)
		}
	}
	return failure, isPinned
}
