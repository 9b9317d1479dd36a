package ternhttp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"sync"
	"testing"
	"time"
)

// An echo is a member that replies to each item with the item, once its gate is open.
type echo struct {
	gate     chan struct{}
	mutex    sync.Mutex
	received map[string]int
}

func (e *echo) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	items, reply := [][]byte{body}, body
	if r.Header.Get("Content-Type") == batchType {
		for items, reply = nil, nil; len(body) > 0; {
			var item []byte
			item, body, _ = cutRecord(body, itemHeader, 0)
			items = append(items, item)
			reply = append(le.AppendUint16(le.AppendUint32(reply, uint32(len(item))), http.StatusOK), item...)
		}
	}
	e.mutex.Lock()
	for _, item := range items {
		e.received[string(item)]++
	}
	e.mutex.Unlock()
	<-e.gate
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Tern-Status": {"ok"}},
		ContentLength: int64(len(reply)), Body: io.NopCloser(bytes.NewReader(reply))}, nil
}

func (e *echo) count(command string) int {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.received[command]
}

func connect(t *testing.T, timeout time.Duration) (*Client, *echo) {
	member := &echo{gate: make(chan struct{}), received: map[string]int{}}
	client, err := New(Config{Members: []string{"member:1"}, Transport: member, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client, member
}

// start makes a call in the background. Its error is nil only if the reply is its own.
func start(ctx context.Context, client *Client, command string) chan error {
	done := make(chan error, 1)
	go func() {
		reply, err := client.Call(ctx, []byte(command))
		if err == nil && string(reply) != command {
			err = fmt.Errorf("the reply to %q is %q", command, reply)
		}
		done <- err
	}()
	return done
}

func until(condition func() bool) {
	for !condition() {
		runtime.Gosched()
	}
}

func occupyLanes(ctx context.Context, client *Client, member *echo) {
	for i := 0; i < batchLanes; i++ {
		command := fmt.Sprint("occupy ", i)
		start(ctx, client, command)
		until(func() bool { return member.count(command) == 1 })
	}
}

func queued(client *Client) (requests int) {
	client.mutex.Lock()
	defer client.mutex.Unlock()
	for place := client.calls.waiting.Front(); place != nil; place = place.Next() {
		requests += place.Value.(*batch).waiting
	}
	return requests
}

func TestCallersThatLeaveAWaitingBatchAreNotSentAndDisturbNobody(t *testing.T) {
	client, member := connect(t, time.Minute)
	occupyLanes(context.Background(), client, member)
	leaving, leave := context.WithCancel(context.Background())
	var calls []chan error
	for i := 0; i < 100; i++ {
		calls = append(calls, start([]context.Context{leaving, context.Background()}[i%2], client, fmt.Sprint(i)))
	}
	until(func() bool { return queued(client) == len(calls) })
	leave()
	for i := 0; i < len(calls); i += 2 {
		var failure *Error
		if !errors.As(<-calls[i], &failure) || failure.Status != NotApplied {
			t.Fatalf("the cancelled call %d ended with %v", i, failure)
		}
	}
	close(member.gate)
	for i := 1; i < len(calls); i += 2 {
		if err := <-calls[i]; err != nil {
			t.Fatal(err)
		}
	}
	for i := range calls {
		if count := member.count(fmt.Sprint(i)); count != i%2 {
			t.Errorf("call %d was sent %d times", i, count)
		}
	}
}

func TestATimeoutEndsOnlyTheCallsThatHaveNoDeadlineOfTheirOwn(t *testing.T) {
	client, member := connect(t, 20*time.Millisecond)
	patient, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	occupyLanes(patient, client, member)
	survivor := start(patient, client, "survivor")
	until(func() bool { return queued(client) == 1 })
	for i := 0; i < 2; i++ { // The second call joins the batch after its timer has fired.
		if err := <-start(context.Background(), client, "late"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the call ended with %v", err)
		}
	}
	close(member.gate)
	if err := <-survivor; err != nil || member.count("late") != 0 {
		t.Errorf("the survivor ended with %v, and %d late calls were sent", err, member.count("late"))
	}
}

func TestEveryCallerGetsItsOwnReplyWhileOthersGiveUp(t *testing.T) {
	client, member := connect(t, time.Minute)
	close(member.gate)
	var callers sync.WaitGroup
	for caller := 0; caller < 200; caller++ {
		callers.Add(1)
		go func(caller int) {
			defer callers.Done()
			for i := 0; i < 50; i++ {
				limit := []time.Duration{time.Minute, time.Duration(i) * 20 * time.Microsecond}[caller%2]
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				command := fmt.Sprint(caller, " ", i)
				err := <-start(ctx, client, command)
				cancel()
				var failure *Error
				if err != nil && (caller%2 == 0 || !errors.As(err, &failure)) {
					t.Error(err)
				} else if failure != nil && failure.Status == NotApplied && member.count(command) > 0 {
					t.Errorf("%q was sent, but is reported as not applied", command)
				}
			}
		}(caller)
	}
	callers.Wait()
}
