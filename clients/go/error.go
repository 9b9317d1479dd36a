package ternhttp

import "fmt"

// Status says what became of a request that has no reply.
type Status string

const (
	// NotApplied means that the request was not applied and never will be. It is safe to repeat.
	NotApplied Status = "not_applied"
	// OutcomeUnknown means that the request is applied once or not at all.
	OutcomeUnknown Status = "outcome_unknown"
	// Failed means that the service received the request and threw an exception.
	Failed Status = "failed"
	// ReplyLost means that the request was applied, but its reply is not available.
	ReplyLost Status = "reply_lost"
)

// Error is the type of every error that a request returns.
type Error struct {
	// Code is a code of the HTTP API, "cancelled" or "closed". A timeout has "unavailable".
	Code    string `json:"error"`
	Status  Status `json:"status"`
	Message string `json:"message"`
	// Oldest is the oldest cursor that works, if the code is "trimmed".
	Oldest Cursor `json:"oldest"`
	// Reply is the service's reply, if the code is "refused". It is nil if the reply was too long.
	Reply []byte `json:"reply_base64"`

	cause       error
	isFromProxy bool
}

func (e *Error) Error() string {
	return fmt.Sprintf("tern: %s (%s, %s)", e.Message, e.Code, e.Status)
}

// Unwrap returns context.Canceled or context.DeadlineExceeded if that ended the request.
func (e *Error) Unwrap() error { return e.cause }

// isRefusal is false for the service's own refusal, because every attempt gets it, like a reply.
func (e *Error) isRefusal() bool { return e != nil && e.Status == NotApplied && e.Code != "refused" }

func refused(reply []byte) *Error {
	message := fmt.Sprintf("the service has refused the request: %.2048s", reply)
	return &Error{Code: "refused", Status: NotApplied, Message: message, Reply: reply}
}

func (e *Error) needsRetry() bool {
	return e != nil && (e.isFromProxy || e.Code == "unavailable" || e.Code == "other_cluster" || e.Code == "too_old")
}

func unavailable(status Status, format string, args ...any) *Error {
	return &Error{Code: "unavailable", Status: status, Message: fmt.Sprintf(format, args...)}
}

// foreignError describes a response that is not a member's.
func foreignError(status int, member string) *Error {
	code := "invalid"
	switch status {
	case 401, 403, 407:
		code = "forbidden"
	case 404, 405, 413, 414, 431:
	default:
		return unavailable(OutcomeUnknown, "the response (HTTP %d) is malformed or not from Tern", status)
	}
	message := fmt.Sprintf("a proxy or another server at %s has refused the request with HTTP %d", member, status)
	return &Error{Code: code, Status: NotApplied, Message: message, isFromProxy: true}
}

func invalid(format string, args ...any) *Error {
	return &Error{Code: "invalid", Status: NotApplied, Message: fmt.Sprintf(format, args...)}
}
