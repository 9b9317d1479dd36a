package ternhttp

// This file makes one HTTP exchange with one member.

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
)

const maxResponse = 256 << 20

// attempt returns a result for each request. If a reused connection breaks, net/http sends the
// request again by itself, and the results then say nothing about the first copy.
func (c *Client) attempt(member string, batch []*request, l *lane, stamp string) (results []result, wasResent bool) {
	ctx, cancel := context.WithTimeout(c.lifetime, c.config.AttemptTimeout+batch[0].longPoll)
	defer cancel()
	var copies atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { copies.Add(1) },
	})
	response, body, err := c.exchange(ctx, member, batch, l, stamp)
	// The caller's transport need not report its connections.
	isUnsent := copies.Load() == 0 && c.config.Transport == nil
	switch {
	case err == nil:
		if results, err = decodeResponse(response, body, batch); err != nil {
			results = failAll(batch, foreignError(response.StatusCode, member))
		}
	case isUnsent:
		results = failAll(batch, connectionError(err, member))
	default:
		c.closeIdleConnections() // If the host has died, each of them would cost a timeout.
		results = failAll(batch, unavailable(OutcomeUnknown, "%v", err))
	}
	return results, copies.Load() != 1 && !isUnsent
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

func (c *Client) exchange(ctx context.Context, member string, batch []*request, l *lane, stamp string) (*http.Response, []byte, error) {
	first, body, header := batch[0], batch[0].body, http.Header{"Tern-Stamp": {stamp}}
	for name, value := range first.headers {
		header.Set(name, value)
	}
	if l.key != "" {
		header.Set("Idempotency-Key", l.key)
		header.Set("Tern-Sequence", strconv.FormatUint(l.sequence, 10))
	}
	path := first.path
	if l.key != "" && l.isRepeating {
		positions := make([]string, len(batch))
		for i, r := range batch {
			positions[i] = strconv.Itoa(r.position)
		}
		path += "?positions=" + strings.Join(positions, ",")
	}
	if len(batch) > 1 {
		header.Set("Content-Type", batchType)
		size := 0
		for _, r := range batch {
			size += itemHeader + len(r.body)
		}
		body = make([]byte, 0, size)
		for _, r := range batch {
			body = appendItem(body, r.body)
		}
	}
	outgoing, err := http.NewRequestWithContext(ctx, first.method, member+path, bytes.NewReader(body))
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
	if length := response.ContentLength; length >= 0 && length <= maxBody {
		body = make([]byte, length)
		_, err = io.ReadFull(response.Body, body)
	} else if body, err = io.ReadAll(io.LimitReader(response.Body, maxResponse+1)); len(body) > maxResponse {
		err = errMalformed
	}
	return response, body, err
}

func decodeResponse(response *http.Response, body []byte, batch []*request) (_ []result, err error) {
	if response.StatusCode/100 != 2 || response.Header.Get("Tern-Status") != "ok" {
		failure, err := decodeError(body)
		return failAll(batch, failure), err
	}
	if len(batch) > 1 {
		return decodeResults(body, len(batch))
	}
	single := result{body: body, cursor: Cursor(response.Header.Get("Tern-Cursor"))}
	if batch[0].decode != nil {
		single.value, err = batch[0].decode(single)
	}
	return []result{single}, err
}

func failAll(batch []*request, err *Error) []result {
	results := make([]result, len(batch))
	for i := range results {
		results[i].err = err
	}
	return results
}
