package ternhttp

// This file has the formats of docs/protocol/56-http.md.

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	batchType       = "application/vnd.tern.batch"
	eventsType      = "application/vnd.tern.events"
	maxBody         = 1 << 20
	maxQuery        = 64 << 10
	maxBatchItems   = 1024
	batchReplyBytes = 8 << 20 // A batch aims at half of the limit for its replies.
	itemHeader      = 4
	resultHeader    = 6
	eventHeader     = 40
)

var (
	cursorPattern   = regexp.MustCompile(`^(0|[0-9]{1,20}-[0-9a-f]{16})$`)
	keyPattern      = regexp.MustCompile(`^[!-~]([ -~]{0,253}[!-~])?$`)
	consumerPattern = regexp.MustCompile(`^[\w-][\w.-]{0,63}$`)
	memberIDPattern = regexp.MustCompile(`^[0-9]+\s*=\s*`)
	errMalformed    = errors.New("malformed response")
	le              = binary.LittleEndian
)

type result struct {
	body      []byte
	cursor    Cursor
	value     any // what the request's decode function returned
	err       *Error
	isLeftOut bool // Its reply did not fit the response to its batch.
}

func appendItem(batch, item []byte) []byte {
	return append(le.AppendUint32(batch, uint32(len(item))), item...)
}

func decodeError(body []byte) (*Error, error) {
	var e Error
	if json.Unmarshal(body, &e) == nil && e.Code != "" {
		if e.Reply != nil {
			return refused(e.Reply), nil
		}
		switch e.Status {
		case NotApplied, OutcomeUnknown, Failed, ReplyLost:
			return &e, nil
		}
	}
	return nil, errMalformed
}

func hasBatchFull(body []byte) bool {
	var flags struct {
		BatchFull bool `json:"batch_full"`
	}
	return json.Unmarshal(body, &flags) == nil && flags.BatchFull
}

// cutRecord splits off a record's data, whose length is at lengthOffset in its header. Appending to
// the data cannot overwrite the next record.
func cutRecord(body []byte, header, lengthOffset int) (data, rest []byte, ok bool) {
	if len(body) < header {
		return nil, nil, false
	}
	end := uint64(header) + uint64(le.Uint32(body[lengthOffset:]))
	if end > uint64(len(body)) {
		return nil, nil, false
	}
	return body[header:end:end], body[end:], true
}

// decodeResults fills the results, which must be empty.
func decodeResults(body []byte, results []result) (_ []result, err error) {
	for i := range results {
		data, rest, ok := cutRecord(body, resultHeader, 0)
		if !ok {
			return nil, errMalformed
		}
		if le.Uint16(body[4:]) == http.StatusOK {
			results[i].body = data
		} else if results[i].err, err = decodeError(data); err != nil {
			return nil, err
		} else if hasBatchFull(data) {
			results[i] = result{isLeftOut: true}
		}
		body = rest
	}
	if len(body) != 0 {
		return nil, errMalformed
	}
	return results, nil
}

// formatCursor runs for every event, so it avoids package fmt.
func formatCursor(sequence, checksum uint64) Cursor {
	text := append(strconv.AppendUint(make([]byte, 0, 40), sequence, 10), '-')
	for shift := 60; shift >= 0; shift -= 4 {
		text = append(text, "0123456789abcdef"[checksum>>shift&15])
	}
	return Cursor(text)
}

func decodeEvents(body []byte, after Cursor) ([]Event, error) {
	digits, _, _ := strings.Cut(string(after), "-")
	previous, err := strconv.ParseUint(digits, 10, 64)
	hasPrevious := err == nil
	var events []Event
	for len(body) > 0 {
		data, rest, ok := cutRecord(body, eventHeader, 32)
		if !ok || hasPrevious && le.Uint64(body) != previous+1 {
			return nil, errMalformed
		}
		if events == nil {
			events = make([]Event, 0, len(body)/(eventHeader+len(data)))
		}
		sequence := le.Uint64(body)
		events = append(events, Event{
			Cursor:    formatCursor(sequence, le.Uint64(body[8:])),
			Sequence:  sequence,
			Position:  int64(le.Uint64(body[16:])),
			Time:      time.Unix(0, int64(le.Uint64(body[24:]))),
			EndsEntry: le.Uint32(body[36:])&1 != 0,
			Data:      data,
		})
		body, previous, hasPrevious = rest, sequence, true
	}
	return events, nil
}
