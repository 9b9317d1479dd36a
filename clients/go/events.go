package ternhttp

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"
)

// Cursor names an event and all events before it. "0" comes before the first event, and the empty
// cursor before the oldest retained one.
type Cursor string

// tidy accepts a cursor from a file that a person has edited.
func (c Cursor) tidy() Cursor {
	return Cursor(strings.ToLower(strings.TrimSpace(strings.TrimPrefix(string(c), "\ufeff"))))
}

func (c Cursor) check() error {
	if !cursorPattern.MatchString(string(c)) {
		return invalid("%q is not a cursor", c)
	}
	return nil
}

// Event is one event of a service.
type Event struct {
	Cursor    Cursor
	Sequence  uint64
	Position  int64     // the position of its log entry
	Time      time.Time // the cluster time of that entry
	EndsEntry bool      // whether it is the last event of that entry
	Data      []byte
}

// Consumer has acknowledged the events up to Cursor, and has Lag events to go.
type Consumer struct {
	Name   string `json:"name"`
	Cursor Cursor `json:"cursor"`
	Lag    uint64 `json:"lag"`
}

// EventStatus describes the retained events, which follow Oldest. Bytes counts the unacknowledged ones.
type EventStatus struct {
	Oldest    Cursor     `json:"oldest"`
	Newest    Cursor     `json:"newest"`
	Bytes     uint64     `json:"bytes"`
	MaxBytes  uint64     `json:"max_bytes"`
	Consumers []Consumer `json:"consumers"`
}

// ReadEvents returns the next events after a cursor. If there are none, it waits for about a second.
func (c *Client) ReadEvents(ctx context.Context, after Cursor) ([]Event, error) {
	events, _, err := c.readEvents(ctx, after)
	return events, err
}

// Events follows the events after a cursor without a gap. It ends with the first error; resume from
// the last event's cursor. Before Go 1.23, call the result with the loop's body.
//
//	for event, err := range client.Events(ctx, cursor) {
func (c *Client) Events(ctx context.Context, after Cursor) func(yield func(Event, error) bool) {
	return func(yield func(Event, error) bool) {
		for cursor := after; ; {
			events, next, err := c.readEvents(ctx, cursor)
			if err != nil {
				yield(Event{}, err)
				return
			}
			for _, event := range events {
				if !yield(event, nil) {
					return
				}
			}
			cursor = next
		}
	}
}

func (c *Client) readEvents(ctx context.Context, after Cursor) ([]Event, Cursor, error) {
	to := route{method: http.MethodGet, path: "/v1/events", longPoll: time.Second}
	to.headers = map[string]string{"Accept": eventsType}
	to.decode = func(r result) (any, error) {
		if err := r.cursor.check(); err != nil {
			return nil, err
		}
		return decodeEvents(r.body, after)
	}
	if after != "" {
		after = after.tidy()
		if err := after.check(); err != nil {
			return nil, "", err
		}
		to.path += "?after=" + string(after)
	}
	_, r, err := c.run(ctx, &c.singles, &to, nil)
	events, _ := r.value.([]Event)
	switch {
	case len(events) > 0:
		return events, events[len(events)-1].Cursor, nil
	case after == "":
		return nil, r.cursor, err
	}
	return nil, after, err
}

// EventStatus returns the range of retained events, and the consumers.
func (c *Client) EventStatus(ctx context.Context) (EventStatus, error) {
	to := route{method: http.MethodGet, path: "/v1/consumers"}
	to.decode = func(r result) (any, error) {
		var status EventStatus
		if err := json.Unmarshal(r.body, &status); err != nil {
			return nil, err
		}
		return status, status.Newest.check()
	}
	_, r, err := c.run(ctx, &c.singles, &to, nil)
	status, _ := r.value.(EventStatus)
	return status, err
}

// AddConsumer adds a consumer unless it exists. The service keeps events until it acknowledges them.
func (c *Client) AddConsumer(ctx context.Context, name string) error {
	return c.changeConsumer(ctx, http.MethodPut, name, nil)
}

// Acknowledge records that a consumer no longer needs the events up to the cursor.
func (c *Client) Acknowledge(ctx context.Context, name string, cursor Cursor) error {
	cursor = cursor.tidy()
	if err := cursor.check(); err != nil {
		return err
	}
	return c.changeConsumer(ctx, http.MethodPut, name, []byte(cursor))
}

// CallAndAcknowledge applies a command and acknowledges the cursor, both or neither, even if the
// events are full. A repetition fails with "already_acknowledged", so each event's result arrives
// once.
func (c *Client) CallAndAcknowledge(ctx context.Context, command []byte, name string, cursor Cursor) ([]byte, error) {
	if err := checkConsumer(name); err != nil {
		return nil, err
	}
	cursor = cursor.tidy()
	if err := cursor.check(); err != nil {
		return nil, err
	}
	to := callRoute
	to.path += "?consumer=" + name + "&cursor=" + string(cursor)
	reply, _, err := c.run(ctx, &c.singleCalls, &to, command)
	return reply, err
}

// RemoveConsumer removes a consumer if it exists.
func (c *Client) RemoveConsumer(ctx context.Context, name string) error {
	return c.changeConsumer(ctx, http.MethodDelete, name, nil)
}

func checkConsumer(name string) error {
	if !consumerPattern.MatchString(name) {
		return invalid("%q is not a name of 1 to 64 letters, digits, '_', '-' and '.' that does not begin with '.'", name)
	}
	return nil
}

func (c *Client) changeConsumer(ctx context.Context, method, name string, body []byte) error {
	if err := checkConsumer(name); err != nil {
		return err
	}
	to := route{method: method, path: "/v1/consumers/" + name, maxBody: maxBody, writes: true}
	_, _, err := c.run(ctx, &c.singles, &to, body)
	return err
}
