package ternhttp

// This file makes one HTTP exchange with one member.

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
)

const maxResponse = 256 << 20

// attempt returns a result for each request. If a reused connection breaks, net/http sends the
// request again by itself, and the results then say nothing about the first copy. `reached` is
// the other end of the connection, if there was one.
func (c *Client) attempt(member string, b *batch, requests []*request, l *lane, stamp string) (results []result, wasResent bool, reached net.Addr) {
	timeout := c.config.AttemptTimeout + b.longPoll
	if b.path == "/v1/query" {
		timeout += timeout / 5 // The gateway must have time to say that a query is too slow to repeat.
	}
	ctx, cancel := context.WithTimeout(c.lifetime, timeout)
	defer cancel()
	var copies atomic.Int32
	var connection atomic.Pointer[net.Conn]
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			copies.Add(1)
			connection.Store(&info.Conn)
		},
	})
	response, body, err := c.exchange(ctx, member, b, requests, l, stamp)
	// The caller's transport need not report its connections.
	isUnsent := copies.Load() == 0 && c.config.Transport == nil
	switch {
	case err == nil:
		if results, err = decodeResponse(response, body, b, requests, l); err != nil {
			results = failAll(requests, foreignError(response.StatusCode, member))
		}
	case isUnsent:
		results = failAll(requests, connectionError(err, member))
	default:
		results = failAll(requests, unavailable(OutcomeUnknown, "%v", err))
	}
	if used := connection.Load(); used != nil && c.config.Transport == nil {
		reached = (*used).RemoteAddr()
	}
	return results, copies.Load() != 1 && !isUnsent, reached
}

// leave follows a failed attempt, so that the next reaches another server behind the same name.
func (c *Client) leave(reached net.Addr) {
	if reached != nil {
		c.dialer.noteFailure(reached.String())
		c.closeIdleConnections()
	}
}

// connectionError recognises a proxy's refusal of a tunnel, of which net/http keeps only the text.
func connectionError(err error, member string) *Error {
	for _, status := range []int{http.StatusForbidden, http.StatusProxyAuthRequired} {
		if err.Error() == http.StatusText(status) {
			return foreignError(status, member)
		}
	}
	return unavailable(NotApplied, "%v", err)
}

func (c *Client) exchange(ctx context.Context, member string, b *batch, requests []*request, l *lane, stamp string) (*http.Response, []byte, error) {
	header := http.Header{"Tern-Stamp": {stamp}}
	for name, value := range b.headers {
		header.Set(name, value)
	}
	if l.key != "" {
		header.Set("Idempotency-Key", l.key)
		header.Set("Tern-Sequence", strconv.FormatUint(l.sequence, 10))
	}
	path := b.path
	if l.key != "" && l.isRepeating {
		positions := make([]string, len(requests))
		for i, r := range requests {
			positions[i] = strconv.Itoa(int(r.position))
		}
		path += "?positions=" + strings.Join(positions, ",")
	}
	if len(requests) > 1 {
		header.Set("Content-Type", batchType)
	}
	outgoing, err := http.NewRequestWithContext(ctx, b.method, member+path, bytes.NewReader(b.bodyOf(requests)))
	if err != nil {
		return nil, nil, err
	}
	outgoing.Header = header
	if c.config.User != "" {
		outgoing.SetBasicAuth(c.config.User, c.config.Secret)
	}
	response, err := c.transport.RoundTrip(outgoing)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	c.stamps.learn(response.Header.Get("Tern-Stamp"))
	var body []byte
	if length := response.ContentLength; length >= 0 && length <= maxBody {
		body = make([]byte, length)
		_, err = io.ReadFull(response.Body, body)
	} else if body, err = io.ReadAll(io.LimitReader(response.Body, maxResponse+1)); len(body) > maxResponse {
		err = errMalformed
	}
	return response, body, err
}

func decodeResponse(response *http.Response, body []byte, b *batch, requests []*request, l *lane) (_ []result, err error) {
	if response.Header.Get("Tern-Status") == "refused" && len(requests) == 1 {
		return failAll(requests, refused(body)), nil
	}
	if response.StatusCode/100 != 2 || response.Header.Get("Tern-Status") != "ok" {
		failure, err := decodeError(body)
		return failAll(requests, failure), err
	}
	if len(requests) > 1 {
		return decodeResults(body, l.emptyResults(len(requests)))
	}
	single := result{body: body, cursor: Cursor(response.Header.Get("Tern-Cursor"))}
	if b.decode != nil {
		single.value, err = b.decode(single)
	}
	return []result{single}, err
}

func failAll(requests []*request, err *Error) []result {
	results := make([]result, len(requests))
	for i := range results {
		results[i].err = err
	}
	return results
}
