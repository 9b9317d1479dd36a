package ternhttp

// This file calls the named handlers of a service.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
)

var handlerPattern = regexp.MustCompile(`^[A-Za-z]\w{0,63}$`)

// Named returns the bytes that call a handler, such as a worker's result. The arguments are encoded
// as JSON, and may be nil.
func Named(name string, arguments any) ([]byte, error) {
	if !handlerPattern.MatchString(name) {
		return nil, invalid("%q is not a name of 1 to 64 letters, digits and underscores", name)
	}
	request := []byte("\xF7NAME\x9C" + name + " ")
	if arguments == nil {
		return request, nil
	}
	text, err := json.Marshal(arguments)
	if err != nil {
		return nil, invalid("the arguments cannot be encoded: %v", err)
	}
	return append(request, text...), nil
}

// Request names a handler. A request with a Key or a Caller is not batched.
type Request struct {
	Name      string
	Arguments any
	// Key is an idempotency key, as for CallWithKey. A query ignores it.
	Key string
	// Caller is the user for whom a front end makes the request.
	Caller string
}

// Problem is the refusal of a handler.
type Problem struct {
	HTTPStatus int             `json:"http_status"`
	Code       string          `json:"error"`
	Message    string          `json:"message"`
	Detail     json.RawMessage `json:"detail"`
}

// Problem returns nil unless a handler has refused the request.
func (e *Error) Problem() *Problem {
	var problem Problem
	if json.Unmarshal(e.Reply, &problem) != nil || problem.HTTPStatus == 0 {
		return nil
	}
	return &problem
}

// CallHandler applies a named command once, and decodes its result into `result` unless that is nil.
func (c *Client) CallHandler(ctx context.Context, request Request, result any) error {
	target, queue := request.route(callRoute), &c.calls
	if request.Key != "" {
		if err := checkKey(request.Key); err != nil {
			return err
		}
		target.headers["Idempotency-Key"], queue = request.Key, &c.singles
	} else if request.Caller != "" {
		queue = &c.singleCalls
	}
	return c.runHandler(ctx, queue, target, request, result)
}

// QueryHandler makes a named query, and decodes its result into `result` unless that is nil.
func (c *Client) QueryHandler(ctx context.Context, request Request, result any) error {
	queue := &c.queries
	if request.Caller != "" {
		queue = &c.singles
	}
	return c.runHandler(ctx, queue, request.route(queryRoute), request, result)
}

func (r Request) route(plain route) *route {
	plain.headers = map[string]string{}
	if r.Caller != "" {
		plain.headers["Tern-Caller"] = url.PathEscape(r.Caller)
	}
	return &plain
}

func (c *Client) runHandler(ctx context.Context, q *queue, target *route, request Request, result any) error {
	body, err := Named(request.Name, request.Arguments)
	if err != nil {
		return err
	}
	reply, _, err := c.run(ctx, q, target, body)
	if err != nil || result == nil {
		return err
	}
	if err := json.Unmarshal(reply, result); err != nil {
		message := fmt.Sprintf("the result cannot be decoded: %v", err)
		return &Error{Code: "reply_lost", Status: ReplyLost, Message: message}
	}
	return nil
}
