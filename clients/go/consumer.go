package ternhttp

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	consumerPause    = 500 * time.Millisecond
	acknowledgeEvery = time.Second
)

// Handler handles one event. Unless it is nil, the result is a command, which is applied exactly
// once for that event.
type Handler func(ctx context.Context, event Event) (result []byte, err error)

// Consume passes a consumer's events to the handler, in order. It acknowledges them, and waits
// through outages. The handler may see an event again after a restart.
//
// It returns nil when the client is closed. It also ends with the context, with the handler's error,
// and with an Error that waiting cannot cure.
func (c *Client) Consume(ctx context.Context, name string, handle Handler) error {
	for trimmedAt := Cursor(""); ; {
		start, err := c.cursorOf(ctx, name)
		for cursor := start; err == nil; {
			var failure error
			if cursor, failure, err = c.consumeBatch(ctx, name, cursor, handle); failure != nil {
				return failure
			}
		}
		// Another worker, or an earlier attempt, may have moved the consumer on.
		switch code := codeOf(err); {
		case code == "closed":
			return nil
		case code == "trimmed" && start != trimmedAt:
			trimmedAt = start
		case code != "already_acknowledged" && code != "reply_lost":
			return err
		}
	}
}

func (c *Client) cursorOf(ctx context.Context, name string) (Cursor, error) {
	var status EventStatus
	if err := persist(ctx, func() (err error) { status, err = c.EventStatus(ctx); return }); err != nil {
		return "", err
	}
	for _, consumer := range status.Consumers {
		if consumer.Name == name {
			return consumer.Cursor, nil
		}
	}
	message := fmt.Sprintf("the consumer %q does not exist; add it first", name)
	return "", &Error{Code: "unknown_consumer", Status: NotApplied, Message: message}
}

// consumeBatch returns the handler's error as failure, and the client's as err.
func (c *Client) consumeBatch(ctx context.Context, name string, after Cursor, handle Handler) (next Cursor, failure, err error) {
	var events []Event
	err = persist(ctx, func() (err error) { events, next, err = c.readEvents(ctx, after); return })
	due := time.Now().Add(acknowledgeEvery)
	for i := 0; i < len(events) && err == nil; i++ {
		result, failure := handle(ctx, events[i])
		if failure != nil {
			return "", failure, nil
		}
		if result == nil && i < len(events)-1 && time.Now().Before(due) {
			continue
		}
		err = persist(ctx, func() error {
			if result == nil {
				return c.Acknowledge(ctx, name, events[i].Cursor)
			}
			_, err := c.CallAndAcknowledge(ctx, result, name, events[i].Cursor)
			return err
		})
		due = time.Now().Add(acknowledgeEvery)
	}
	return next, nil, err
}

func persist(ctx context.Context, request func() error) error {
	for {
		err := request()
		code := codeOf(err)
		if ctx.Err() != nil || code != "unavailable" && code != "events_full" && code != "keys_full" {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(consumerPause):
		}
	}
}

func codeOf(err error) string {
	var known *Error
	if errors.As(err, &known) {
		return known.Code
	}
	return ""
}
