// The C interface of libtern.so: a cluster client, services, a one-process member and the test kit.
// docs/c-api.md is the guide.
//
// Results. A function returns TERN_OK, TERN_AGAIN where its comment says so, or a negative error.
// After an error, tern_last_error() has the text. No exception leaves the library.
//
// Handles. A handle is a number that is never 0 and never reused. One that is closed, of another
// type or inherited through fork() gives TERN_ERROR_HANDLE. A handle may move between threads. Only
// a member or a client may be used by two threads at once; for the others that gives
// TERN_ERROR_BUSY, as does using one from its own callback, or closing a client that is in use.
//
// Memory. The library copies what it is given before it returns. An input may be null if its length
// is 0. Bytes that the library hands out are never null, and are not terminated by a zero byte.
//
// Structures. Fill an input structure with zeros, which select the defaults, and set `size` to its
// sizeof. Later releases may append fields to those. Output structures never change.
//
// Timeouts are in nanoseconds: 0 does not wait, and a negative one waits without limit. A call that
// returns TERN_AGAIN can be repeated, so wait in slices to notice signals. The library handles
// neither SIGINT nor SIGTERM.

#ifndef TERN_CAPI_TERN_H
#define TERN_CAPI_TERN_H

// NOLINTBEGIN(modernize-*, performance-enum-size, readability-identifier-naming)
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// ---- Common -------------------------------------------------------------------------------------

enum tern_constant {
    TERN_ABI_VERSION = 1,  ///< the number in the soname, libtern.so.1
    TERN_NO_SESSION = -1,  ///< the sender of a message that a service offered to the cluster
    TERN_NEWEST_VERSION = -1
};

enum tern_status {
    TERN_OK = 0,
    TERN_AGAIN = 1,                 ///< not yet, or nothing there; this is not an error
    TERN_ERROR_FAILED = -1,         ///< any failure that has no code of its own
    TERN_ERROR_ARGUMENT = -2,       ///< a null pointer, a short structure, a value out of range
    TERN_ERROR_HANDLE = -3,         ///< closed, of another type, or a context outside its callback
    TERN_ERROR_BUSY = -4,           ///< in use by another thread, or by the call that called back
    TERN_ERROR_STATE = -5,          ///< not allowed in this callback, or for this kind of client
    TERN_ERROR_CONFIGURATION = -6,  ///< a setting, flag or option cannot be used
    TERN_ERROR_TIMEOUT = -7,        ///< no member answered in time
    TERN_ERROR_DISCONNECTED = -8,   ///< the session has ended; open a new client
    TERN_ERROR_CALLBACK = -9,       ///< one of your callbacks failed
    TERN_ERROR_DIVERGED = -10,      ///< a harness has found that members would differ
    TERN_ERROR_SQL = -11            ///< a statement has failed, as it does on every member
};

typedef uint64_t tern_handle;
typedef tern_handle tern_context;
typedef tern_handle tern_member;
typedef tern_handle tern_client;
typedef tern_handle tern_harness;
typedef tern_handle tern_snapshot;
typedef tern_handle tern_simulation;

typedef struct tern_bytes {
    const char* data;
    size_t length;
} tern_bytes;

/// The TERN_ABI_VERSION of the library that is loaded.
int32_t tern_abi_version(void);
/// The release, such as "0.1.0".
const char* tern_version(void);
/// The text of this thread's last error. It is valid until the thread's next call into the library,
/// and may contain bytes that are not UTF-8.
const char* tern_last_error(void);
/// Sets this thread's last error and returns TERN_ERROR_CALLBACK, for `return tern_fail("why");`.
int32_t tern_fail(const char* text);
/// Releases any handle except a context. It stops a member and waits for it. A client closes its
/// session and abandons its unfinished calls. After TERN_ERROR_BUSY the handle is still open.
int32_t tern_close(tern_handle handle);

// ---- Services -----------------------------------------------------------------------------------

enum tern_role { TERN_FOLLOWER = 0, TERN_CANDIDATE = 1, TERN_LEADER = 2 };

enum tern_close_reason {
    TERN_CLOSED_BY_CLIENT = 0,
    TERN_CLOSED_BY_SERVICE = 1,
    TERN_CLOSED_BY_TIMEOUT = 2
};

enum tern_save_step { TERN_SAVE_FIRST = 0, TERN_SAVE_NEXT = 1, TERN_SAVE_CANCEL = 2 };

/// How a service keeps its events. The options must be the same on every member.
typedef struct tern_event_options {
    size_t size;
    /// Beyond this, acknowledged events are dropped. If that frees too little, calls are refused.
    uint64_t max_bytes;            ///< default: 64 MiB
    const char* const* consumers;  ///< the names of the consumers that exist from the start
    size_t consumer_count;
    int32_t drops_when_full;  ///< not 0: drop unacknowledged events instead of refusing calls
    /// A cluster that has already run needs a new service version to enable or change its events.
    int32_t since_version;
    const struct tern_event_options* next;  ///< optional: the options of another version
} tern_event_options;

/// A replicated state machine. Its state must follow from the log alone.
///
/// The callbacks of one instance never overlap. In a member, they all come from one thread. They
/// always run on the thread's own stack, also in a simulation. They must not unwind or longjmp.
/// Their context and bytes are valid only until they return.
///
/// A callback returns TERN_OK. Any other result is a failure, whose text is the thread's last
/// error: what the callback queued is dropped, the instance gets no further callback except
/// `destroy`, and the member ends. A restart applies the same entry again, so it is never skipped.
typedef struct tern_service {
    size_t size;
    void* user;  ///< passed to `create`; it must stay valid until the handle is closed

    /// Required. Makes an instance in its initial state. A member makes another whenever it has to
    /// load a snapshot from its peers, and the test kit makes many.
    int32_t (*create)(void* user, void** instance);
    /// Optional. Called once for each instance, at the latest by tern_close().
    void (*destroy)(void* instance);

    /// Required without `handlers`. `session` is TERN_NO_SESSION for a message from tern_offer().
    int32_t (*on_message)(void* instance, tern_context context, int64_t session,
                          const char* message, size_t length);
    /// Required. Writes the next part of the state with tern_write_record(), and returns TERN_AGAIN
    /// if more follows or TERN_OK at the end. A part is held in memory, so write a large state in
    /// several. `step` is TERN_SAVE_FIRST, then TERN_SAVE_NEXT. No other callback comes between. If
    /// the snapshot is abandoned after TERN_AGAIN, a last call has TERN_SAVE_CANCEL.
    int32_t (*save)(void* instance, tern_context context, int32_t step);
    /// Required. Takes back one record, in the order of `save`, before the first message.
    int32_t (*load)(void* instance, tern_context context, const char* record, size_t length);

    // The remaining callbacks are optional.
    int32_t (*on_timer)(void* instance, tern_context context, int64_t timer);
    int32_t (*on_session_open)(void* instance, tern_context context, int64_t session);
    /// `reason` is a tern_close_reason.
    int32_t (*on_session_close)(void* instance, tern_context context, int64_t session,
                                int32_t reason);
    /// A leadership term begins. This is an entry of the log, and the first of a new cluster.
    int32_t (*on_new_term)(void* instance, tern_context context, int64_t term, int32_t leader);
    /// The service version has been raised. It is not called for the version that a log begins at.
    int32_t (*on_version_change)(void* instance, tern_context context, int32_t previous_version);
    /// `role` is a tern_role. This is not an entry of the log, so it must not change the state.
    int32_t (*on_role_change)(void* instance, tern_context context, int32_t role);

    /// The versions of its behaviour that the service implements, from 0 to 255.
    int32_t oldest_version;
    int32_t newest_version;

    /// Not 0: serve exactly-once clients too. `on_message` sees each of their commands once, and
    /// its last answer to the sender is the reply. A member with --data and one service serves them
    /// anyway, with the default limits.
    int32_t exactly_once;
    // The limits of the table of such clients. They must be the same on every member.
    int64_t client_timeout_ns;      ///< default: 10 minutes
    uint64_t max_clients;           ///< default: 65,536
    uint64_t max_bytes_per_client;  ///< default: 8 MiB
    uint64_t max_bytes;             ///< default: 256 MiB

    /// Not 0: equal states always give byte-identical snapshots, so a member whose snapshot differs
    /// from a quorum's restarts from theirs. Saving must then not change the state.
    int64_t canonical_snapshots;

    /// Optional, for a member whose options are known only to an instance. It is called after
    /// `create` with a copy of this table, in which it may change the versions and what follows,
    /// or remove `save`.
    int32_t (*configure)(void* instance, struct tern_service* service);

    /// A call, a timer or an offered message whose callback returns tern_fail() is undone. Any other
    /// entry stops the member, unless this is not 0. Return TERN_ERROR_FAILED for a failure that other members may
    /// not share, such as a lack of memory: that still ends the member.
    int64_t continues_after_failure;

    /// Optional. Answers a query with tern_reply(), on this member alone and between two log
    /// entries, so it must change nothing. `caller` is the client's principal. A failure fails only
    /// the query.
    int32_t (*on_query)(void* instance, tern_context context, const char* caller,
                        size_t caller_length, const char* request, size_t length);
    /// Optional. It allows tern_emit(), and implies `exactly_once`. `configure` sees null here, and
    /// may replace the options with others that outlive its call.
    const tern_event_options* events;
    int64_t key_timeout_ns;  ///< how long an unused idempotency key is kept; default: 10 minutes
    uint64_t max_key_bytes;  ///< for all keys and their replies; default: 256 MiB

    /// Optional. It allows tern_execute(), and has an SQL script for each service version from 0
    /// on. It implies `exactly_once` and `continues_after_failure`, and makes `save` and `load`
    /// optional. From the first script that is not empty, a failure undoes its entry's rows and
    /// events. `configure` sees null here, and may set scripts that outlive its call.
    const char* const* schema;
    size_t schema_count;
    /// With a schema and without `save`, only the leader runs the callbacks and answers queries.
    /// Not 0: the service keeps no cache in memory, so every member answers queries.
    int64_t reads_only_store;

    /// Not 0: replies, timers or offered messages may differ between members. Only the status of
    /// each call and the events are confirmed then.
    int64_t replies_depend_on_member;
    /// Not 0: no command fails after it has changed the state, so undoing one needs no restart.
    int64_t fails_before_changes;

    /// Optional. A JSON array that describes the named commands and queries (docs/handlers.md). It
    /// implies `exactly_once`. `configure` sees null here, and may set a text that outlives its call.
    const char* handlers;
    /// Runs the handler at this index of that array, with JSON arguments that match their schema. It
    /// sets its result with tern_reply(). A query has the rules of `on_query`, and a command those of
    /// `on_message`.
    int32_t (*on_handler)(void* instance, tern_context context, int32_t index,
                          const char* arguments, size_t length);
} tern_service;

typedef struct tern_cluster_info {
    int64_t time_ns;  ///< cluster time since 1970: the only clock that a service may read
    int64_t log_position;
    int32_t service_version;  ///< of the current entry, or of the snapshot that is being loaded
    int32_t member_id;        ///< differs between members; -1 until the log is joined
    int32_t role;             ///< a tern_role; differs between members
} tern_cluster_info;

// These three work in every callback of a service. What they return is valid until it returns.
int32_t tern_get_cluster_info(tern_context context, tern_cluster_info* info);
/// The ids of the open sessions, in ascending order.
int32_t tern_get_sessions(tern_context context, const int64_t** sessions, size_t* count);
/// Who the session authenticated as, or the caller for whom a gateway has opened it or makes the
/// current call. Returns TERN_AGAIN if the session is not open.
int32_t tern_get_principal(tern_context context, int64_t session, tern_bytes* principal);

// These five never wait: they queue a request, which is carried out when the callback has returned.
// In `save`, `load`, `on_query` and `on_role_change` they give TERN_ERROR_STATE. One callback may
// queue 1 GiB.

/// Sends a message to a client. It does nothing if the session is not open.
int32_t tern_answer(tern_context context, int64_t session, const void* message, size_t length);
/// Appends a message to the log. One that is too long for the log makes the callback fail.
int32_t tern_offer(tern_context context, const void* message, size_t length);
/// Calls `on_timer` once, at or after this cluster time. An existing timer is moved. INT64_MAX is
/// neither a timer nor a deadline.
int32_t tern_schedule_timer(tern_context context, int64_t timer, int64_t deadline_ns);
int32_t tern_cancel_timer(tern_context context, int64_t timer);
int32_t tern_close_session(tern_context context, int64_t session);

/// Appends an event of up to 64 KiB to the service's stream. It is allowed where tern_offer() is,
/// but is not queued: the event remains if the callback then fails and is not undone.
int32_t tern_emit(tern_context context, const void* event, size_t length);
/// Whether the consumers are so far behind that calls are refused.
int32_t tern_events_full(tern_context context, int32_t* is_full);
/// Exports a number as a metric. It is allowed in every callback, and is not part of the state. A
/// name has 1 to 64 letters, digits, '_', '-' and '.'.
int32_t tern_set_metric(tern_context context, const char* name, size_t length, int64_t value);
/// Sets the reply of `on_query`, or the result of `on_handler`. It is allowed only in those two.
int32_t tern_reply(tern_context context, const void* reply, size_t length);
/// Refuses the command or the query once the callback returns TERN_OK, and gives its caller this
/// reply. That undoes the command's rows, events and queued requests, but not changes to the
/// instance. It is allowed only in `on_message`, `on_query` and `on_handler`.
int32_t tern_refuse(tern_context context, const void* reply, size_t length);
/// The same with an HTTP status from 400 to 499, a code such as "no_account", a message that may be
/// empty, and a JSON object that may be empty too.
int32_t tern_refuse_with(tern_context context, int32_t http_status, tern_bytes code,
                         tern_bytes message, tern_bytes detail);

/// In `on_handler`: the principal for whom it works. It is valid until the callback returns.
int32_t tern_get_caller(tern_context context, tern_bytes* caller);
/// In the handler of a command: runs another once, after this delay and for the same caller.
int32_t tern_schedule_command(tern_context context, int64_t delay_ns, tern_bytes name,
                              tern_bytes arguments, int64_t* id);
/// Returns TERN_AGAIN if that command has already run, or was cancelled before.
int32_t tern_cancel_command(tern_context context, int64_t id);

/// Adds a record to the snapshot. It is allowed only in `save`.
int32_t tern_write_record(tern_context context, const void* record, size_t length);

enum tern_sql_type {
    TERN_SQL_NULL = 0,
    TERN_SQL_INTEGER = 1,
    TERN_SQL_REAL = 2,
    TERN_SQL_TEXT = 3,
    TERN_SQL_BLOB = 4
};

typedef struct tern_sql_value {
    int32_t type;  ///< a tern_sql_type, which says which of the other fields counts
    int64_t integer;
    double real;
    tern_bytes bytes;  ///< UTF-8 text, or a blob
} tern_sql_value;

typedef struct tern_sql_result {
    const tern_sql_value* values;  ///< row after row
    size_t row_count;
    const tern_bytes* columns;  ///< their names
    size_t column_count;
    int64_t changes;     ///< the rows that an INSERT, UPDATE or DELETE has changed
    int32_t error_code;  ///< after TERN_ERROR_SQL: SQLite's extended result code
} tern_sql_result;

/// Runs one statement in the service's store (docs/store.md), with an argument for each `?`. It may
/// write only where tern_offer() is allowed. `result` may be null, and is valid until the next call
/// or the end of the callback. A callback that returns TERN_ERROR_SQL fails only its own entry.
int32_t tern_execute(tern_context context, const char* sql, size_t length,
                     const tern_sql_value* arguments, size_t count, tern_sql_result* result);

// ---- A member in this process -------------------------------------------------------------------

/// Starts a media driver, an archive, a consensus module and the service on threads of their own.
/// `argv` is a command line whose first word is the program's name: --data, --id, --members,
/// -Dname=value, property files, --replay and --help. The member logs to stdout and stderr.
/// Mistakes in the command line are reported by tern_member_wait().
int32_t tern_member_start(const tern_service* service, int32_t argc, const char* const* argv,
                          tern_member* member);
/// The same for a program that exists to run this member. Call it on the main thread. When the
/// member must restart, tern_member_wait() runs the program again with the same process id, so that
/// the log is not applied twice to its globals. The member fails instead if a file of the program
/// has changed. `scripts` is null, or lists further such files and ends with a null pointer.
int32_t tern_member_start_main(const tern_service* service, int32_t argc, const char* const* argv,
                               const char* const* scripts, tern_member* member);
/// Returns TERN_AGAIN while the member runs. Once it has ended, this sets the program's exit code
/// and returns TERN_OK for 0, or else the error, which the member has already logged.
/// TERN_ERROR_TIMEOUT means that a callback has kept the member from stopping for 10 s. Exit
/// without tern_close() then, because that waits for the callback.
int32_t tern_member_wait(tern_member member, int64_t timeout_ns, int32_t* exit_code);
/// Asks the member to stop, and does not wait. Any thread may call it, but not a signal handler.
int32_t tern_member_stop(tern_member member);

// ---- Clients ------------------------------------------------------------------------------------

typedef struct tern_client_options {
    size_t size;
    /// The members, as "alpha:9000,beta:9000,gamma:9000".
    const char* endpoints;
    /// Optional lines of "name=value". With aeron.dir, the client uses the media driver that runs
    /// in that directory. Otherwise the process's clients share an embedded one.
    const char* settings;
    /// 0: a plain client, which has tern_client_send(). Otherwise an exactly-once client, which has
    /// the three call functions and reconnects by itself.
    int32_t exactly_once;
    uint32_t max_calls;       ///< the most unfinished calls; default: 4,096
    int64_t call_timeout_ns;  ///< for one call, including failovers; default: 30 s
    tern_bytes credentials;   ///< optional; sent with the request to connect
} tern_client_options;

enum tern_event_kind {
    TERN_EVENT_MESSAGE = 0,      ///< a plain message from the service
    TERN_EVENT_RESULT = 1,       ///< a call has finished; results come in the order of the calls
    TERN_EVENT_NEW_LEADER = 2,   ///< plain clients only: messages in flight may have been lost
    TERN_EVENT_REJECTED = 3,     ///< plain clients only: the cluster refused a message
    TERN_EVENT_QUERY_RESULT = 4  ///< a query has finished; these results come in any order
};

enum tern_call_status {
    TERN_CALL_OK = 0,              ///< applied once, and this is the reply
    TERN_CALL_FAILED = 1,          ///< applied once, and the service failed or threw in it
    TERN_CALL_REPLY_LOST = 2,      ///< applied once, but the reply is not available
    TERN_CALL_NOT_APPLIED = 3,     ///< not applied, and safe to repeat
    TERN_CALL_OUTCOME_UNKNOWN = 4  ///< applied once or not at all
};

typedef struct tern_event {
    int32_t kind;    ///< a tern_event_kind
    int32_t status;  ///< for a result: a tern_call_status
    uint64_t id;     ///< the call, for a result; the member, for a new leader
    /// The message or the reply, or else the text of the error. It is valid until this thread's
    /// next call with this client, or until the thread ends and another one makes a call.
    tern_bytes bytes;
} tern_event;

// A client works only inside these functions. A plain client that is not used for longer than the
// cluster's session timeout (10 s) loses its session. Events wait in a queue until they are taken.
// When 64 MiB are waiting, a function that would have to receive more gives TERN_ERROR_STATE.

/// Does not wait for the cluster. The other functions connect as needed.
int32_t tern_client_open(const tern_client_options* options, tern_client* client);
/// Waits for a session with the leader, or returns TERN_AGAIN. A plain client gives up with
/// TERN_ERROR_TIMEOUT after aeron.cluster.message.timeout (5 s). An exactly-once client goes on.
int32_t tern_client_connect(tern_client client, int64_t timeout_ns);
/// How often the client has got a new session or a new leader. It may have missed plain messages
/// each time, and a service that pushes messages to a session may need a new subscription.
int32_t tern_client_reconnects(tern_client client, uint64_t* count);
/// Takes the next event, or returns TERN_AGAIN. The end of a plain client's session is reported
/// after its last event.
int32_t tern_client_poll(tern_client client, int64_t timeout_ns, tern_event* event);
/// Sends a message, which a change of leader may lose. TERN_AGAIN means that it was not sent.
int32_t tern_client_send(tern_client client, const void* message, size_t length,
                         int64_t timeout_ns);
/// Begins a call, which is sent by the next poll or wait. Calls are numbered from 1. TERN_AGAIN
/// means that too many are unfinished, and that this one has not begun.
int32_t tern_client_begin_call(tern_client client, const void* command, size_t length,
                               int64_t timeout_ns, uint64_t* call);
/// Takes the result of one call, or returns TERN_AGAIN. Other events stay in the queue. TERN_OK
/// only means that the call has finished: see `result->status`.
int32_t tern_client_wait_call(tern_client client, uint64_t call, int64_t timeout_ns,
                              tern_event* result);
/// Begins a call and waits for it. Unless its status is TERN_CALL_OK, this fills in `result` and
/// returns TERN_ERROR_FAILED.
int32_t tern_client_call(tern_client client, const void* command, size_t length,
                         tern_event* result);

// ---- Queries, events and idempotency keys -------------------------------------------------------

/// Names an event and all events before it. Zeros are the cursor before the first event.
typedef struct tern_cursor {
    uint64_t sequence;
    uint64_t checksum;
} tern_cursor;

enum tern_limit {
    TERN_CURSOR_TEXT_SIZE = 38,
    TERN_MAX_KEY_LENGTH = 255,
    TERN_MAX_QUERY_LENGTH = 65536
};

/// Writes the cursor as the HTTP API does, with a zero byte. TERN_CURSOR_TEXT_SIZE is always
/// enough.
int32_t tern_cursor_format(const tern_cursor* cursor, char* text, size_t size);
int32_t tern_cursor_parse(const char* text, size_t length, tern_cursor* cursor);

/// The first four are calls. The others are queries, which write nothing to the log, and reflect
/// everything that was acknowledged or read before they began.
enum tern_request_kind {
    TERN_REQUEST_COMMAND = 0,
    TERN_REQUEST_ADD_CONSUMER = 1,
    TERN_REQUEST_REMOVE_CONSUMER = 2,
    TERN_REQUEST_ACKNOWLEDGE = 3,
    TERN_REQUEST_QUERY = 4,
    TERN_REQUEST_EVENTS = 5,  ///< waits for up to a second if there are none
    TERN_REQUEST_EVENT_STATUS = 6
};

typedef struct tern_request {
    size_t size;
    int32_t kind;        ///< a tern_request_kind
    uint32_t max_bytes;  ///< for a batch of events; default: 256 KiB
    tern_bytes bytes;    ///< the command, the query or the consumer's name
    /// The event to acknowledge or to read after. Without it, a read begins with the oldest event.
    const tern_cursor* cursor;
    /// Optional, for a command: 1 to 255 bytes. Of all the commands that one principal sends with
    /// this idempotency key, only one is applied, and the others get its result.
    tern_bytes key;
    /// Numbers a series of commands that share a key. Only the highest one's result is kept.
    uint64_t key_sequence;
    /// Optional, for members, operators and the harness: the caller whom the service sees.
    tern_bytes principal;
    /// Optional, for a command: it also acknowledges `cursor` for this consumer. Both happen or
    /// neither does, and the command is admitted although the events are full.
    tern_bytes consumer;
} tern_request;

enum tern_refusal {
    TERN_REFUSAL_NONE = 0,
    TERN_REFUSAL_UNSUPPORTED = 1,  ///< the service or a member's release lacks the feature
    TERN_REFUSAL_INVALID = 2,      ///< malformed, or a query's reply is too long
    TERN_REFUSAL_FORBIDDEN = 3,
    TERN_REFUSAL_KEY_REUSED = 4,      ///< the key was used for another command
    TERN_REFUSAL_STALE_SEQUENCE = 5,  ///< the key has a higher sequence by now
    TERN_REFUSAL_KEYS_FULL = 6,
    TERN_REFUSAL_EVENTS_FULL = 7,
    TERN_REFUSAL_UNKNOWN_CONSUMER = 8,
    TERN_REFUSAL_TOO_MANY_CONSUMERS = 9,
    TERN_REFUSAL_TRIMMED = 10,        ///< events after the cursor have been dropped
    TERN_REFUSAL_OTHER_HISTORY = 11,  ///< the cursor does not belong to this stream
    TERN_REFUSAL_TOO_OLD = 12,        ///< the call has waited until its key may have been forgotten
    TERN_REFUSAL_ALREADY_ACKNOWLEDGED = 14,  ///< the command's consumer is at or beyond its cursor
    TERN_REFUSAL_BY_SERVICE = 15,  ///< the service has refused it, and the bytes are its reply
    TERN_REFUSAL_BY_SERVICE_REPLY_LOST = 16  ///< the same, but the reply was too long
};

typedef struct tern_service_event {
    tern_cursor cursor;
    int64_t log_position;
    int64_t time_ns;     ///< cluster time
    int32_t ends_entry;  ///< not 0: the last event of its log entry
    tern_bytes data;
} tern_service_event;

typedef struct tern_consumer {
    tern_bytes name;
    tern_cursor cursor;  ///< the last event that it has acknowledged
} tern_consumer;

typedef struct tern_event_status {
    tern_cursor oldest;  ///< the events after this one are retained
    tern_cursor newest;
    uint64_t bytes;  ///< of the events that some consumer has not acknowledged
    uint64_t max_bytes;
    const tern_consumer* consumers;
    size_t consumer_count;
} tern_event_status;

/// What it points to is valid as long as the bytes of a tern_event are.
typedef struct tern_response {
    /// A tern_call_status. A query that was refused or not answered has TERN_CALL_NOT_APPLIED.
    int32_t status;
    int32_t refusal;   ///< a tern_refusal
    tern_bytes bytes;  ///< the reply, or else the text of the error
    /// For a query: the last event that the response reflects or holds, or after
    /// TERN_REFUSAL_TRIMMED the oldest cursor that works.
    tern_cursor cursor;
    int32_t has_cursor;
    const tern_service_event* events;
    size_t event_count;
    const tern_event_status* event_status;  ///< null for other requests
} tern_response;

/// As tern_client_call(), for any request. It needs an exactly-once client.
int32_t tern_client_request(tern_client client, const tern_request* request,
                            tern_response* response);
/// As tern_client_begin_call(), for any request. Take its result with tern_client_wait_call() or
/// tern_client_poll(). The id of a query is never that of a call.
int32_t tern_client_begin_request(tern_client client, const tern_request* request,
                                  int64_t timeout_ns, uint64_t* id);
/// The whole response for the event that this thread took last. The event's bytes stay valid.
int32_t tern_client_last_response(tern_client client, tern_response* response);

// ---- Completions --------------------------------------------------------------------------------

typedef struct tern_completion {
    int32_t kind;  ///< a tern_event_kind
    uint64_t id;   ///< as in tern_event
    tern_response response;
} tern_completion;

/// It belongs to the caller, and not to a thread. It stays valid after its client has closed.
typedef struct tern_completions {
    const tern_completion* items;
    size_t count;
    uint64_t reconnects;  ///< as from tern_client_reconnects()
} tern_completions;

/// Sends what has been begun, and takes up to 1,024 events in their order. If there are none within
/// the timeout, it returns TERN_AGAIN and sets `*taken` to null.
int32_t tern_client_take(tern_client client, int64_t timeout_ns, tern_completions** taken);
/// Any thread may call it. It ignores null.
void tern_completions_free(tern_completions* taken);
/// A descriptor for an event loop, which the client owns and closes. Call tern_client_take() with a
/// timeout of 0 whenever it is readable, and after beginning requests. It is also readable at least
/// every 100 ms, which keeps the session alive.
int32_t tern_client_descriptor(tern_client client, int* descriptor);

// ---- Test kit: one service, with no cluster -----------------------------------------------------

// Callbacks run on the calling thread. Before a function returns, the harness delivers offered
// messages and fires the timers that are due. After a callback has failed, everything that needs
// the instance gives TERN_ERROR_CALLBACK until the harness restarts from an earlier snapshot.

/// Starts the service as the leader of a new cluster, at `version` or TERN_NEWEST_VERSION. Cluster
/// time starts at 2024-01-01 00:00 UTC.
int32_t tern_harness_open(const tern_service* service, int32_t version, tern_harness* harness);
int32_t tern_harness_connect(tern_harness harness, const void* principal, size_t length,
                             int64_t* session);
/// `reason` is a tern_close_reason.
int32_t tern_harness_disconnect(tern_harness harness, int64_t session, int32_t reason);
int32_t tern_harness_is_connected(tern_harness harness, int64_t session, int32_t* is_connected);
int32_t tern_harness_send(tern_harness harness, int64_t session, const void* message,
                          size_t length);
/// As tern_client_request(), but it never waits. A call uses `session`, or a session of its own
/// for TERN_NO_SESSION. A query that changes what the service saves gives TERN_ERROR_DIVERGED.
int32_t tern_harness_request(tern_harness harness, int64_t session, const tern_request* request,
                             tern_response* response);
/// Replays everything since the last restart on a follower, which answers no queries. It gives
/// TERN_ERROR_DIVERGED if that emits other events.
int32_t tern_harness_verify_events(tern_harness harness);
/// Replays everything since the last restart on new instances of this harness's service and of the
/// other harness's. It gives TERN_ERROR_DIVERGED for the first entry whose outcome differs.
int32_t tern_harness_verify_outcomes(tern_harness harness, tern_harness other);
/// Takes the session's oldest reply, or returns TERN_AGAIN. It is valid until the next call with
/// this harness.
int32_t tern_harness_take_reply(tern_harness harness, int64_t session, tern_bytes* reply);
/// Moves cluster time forward by a whole number of milliseconds.
int32_t tern_harness_advance(tern_harness harness, int64_t duration_ns);
int32_t tern_harness_time(tern_harness harness, int64_t* time_ns);
int32_t tern_harness_raise_version(tern_harness harness, int32_t version);
/// The current instance, as `create` made it. It is valid until the next restart.
int32_t tern_harness_instance(tern_harness harness, void** instance);
/// The snapshot is independent of the harness. Close it with tern_close().
int32_t tern_harness_take_snapshot(tern_harness harness, tern_snapshot* snapshot);
/// Replaces the instance with a new one that loads the snapshot, or one taken now if that is 0.
/// Sessions, timers and cluster time also return to the snapshot.
int32_t tern_harness_restart(tern_harness harness, tern_snapshot snapshot);
/// A record of the snapshot, or TERN_AGAIN after the last. Tables of clients, keys and events
/// come before the service's own records. It is valid until the snapshot is closed.
int32_t tern_snapshot_record(tern_snapshot snapshot, size_t index, tern_bytes* record);

// ---- Test kit: a simulated cluster --------------------------------------------------------------

typedef struct tern_simulation_options {
    size_t size;
    void* user;  ///< passed to the callbacks
    /// Required. Makes a client's next command with tern_set_command(). Both numbers count from 0.
    int32_t (*command)(void* user, tern_context context, int32_t client, int64_t number);
    /// Optional. Receives a line for each fault, start, election and log entry.
    void (*trace)(void* user, const char* line, size_t length);
    int32_t members;      ///< 3 or 5; default: 3
    int32_t clients;      ///< 1 to 20; default: 3
    uint64_t first_seed;  ///< default: 1
    int32_t seeds;        ///< default: 20
    int32_t seconds;      ///< virtual time with random faults in each run; default: 8
    /// Not 0: equal states may be saved as different bytes, so compare only what is sent.
    int32_t ignore_snapshot_bytes;
    /// Optional. As `command`, it makes the query that replicas answer after each log entry. Their
    /// replies must be equal, and the query must change nothing.
    int32_t (*query)(void* user, tern_context context, int32_t client, int64_t number);
} tern_simulation_options;

/// In `command` and `query`: a number from `min` to `max`, both included, that depends only on the
/// seed.
int32_t tern_random(tern_context context, int64_t min, int64_t max, int64_t* number);
/// In `command` and `query`. A command has at most 8,160 bytes.
int32_t tern_set_command(tern_context context, const void* command, size_t length);
/// In `command` and `query`: sends it as this principal, of up to 255 bytes.
int32_t tern_set_caller(tern_context context, const void* caller, size_t length);

/// Runs the seeds in order on the calling thread, until one fails. TERN_OK only means that there is
/// a result: see tern_simulation_get_result(). A failed callback fails its seed. To be
/// interruptible, run one seed at a time.
int32_t tern_simulate(const tern_service* service, const tern_simulation_options* options,
                      tern_simulation* simulation);

enum tern_culprit {
    TERN_CULPRIT_NONE = 0,  ///< every seed passed
    TERN_CULPRIT_SERVICE = 1,
    TERN_CULPRIT_TEST = 2,  ///< `command` failed, or the run exceeded a limit of the kit
    TERN_CULPRIT_TERN = 3
};

typedef struct tern_simulation_result {
    int32_t culprit;    ///< a tern_culprit
    size_t runs;        ///< one for each seed, up to and including one that failed
    tern_bytes report;  ///< the whole failure as text, or how much was checked
    // The parts of a failure.
    uint64_t seed;
    int64_t log_position;  ///< -1 if it concerns no entry
    tern_bytes entry;
    tern_bytes problem;
    tern_bytes likely_cause;
} tern_simulation_result;

typedef struct tern_run {
    uint64_t seed;
    size_t client_events;
    size_t entries;
    int32_t restarts_from_snapshot;
    void* final_instance;  ///< has applied the whole log; null if the run failed
} tern_run;

/// A client sent a command or received a reply. Either can be lost when the leader changes.
typedef struct tern_client_event {
    int32_t is_reply;
    int32_t client;
    int64_t session;
    int64_t time_ns;  ///< virtual time since the start of the run
    tern_bytes message;
} tern_client_event;

enum tern_entry_kind {
    TERN_ENTRY_SESSION_OPEN = 0,
    TERN_ENTRY_SESSION_CLOSE = 1,
    TERN_ENTRY_COMMAND = 2,
    TERN_ENTRY_OFFERED_MESSAGE = 3,
    TERN_ENTRY_TIMER = 4,
    TERN_ENTRY_NEW_TERM = 5
};

typedef struct tern_entry {
    int32_t kind;  ///< a tern_entry_kind
    int64_t log_position;
    int64_t time_ns;  ///< cluster time
    int64_t id;       ///< the session or the timer, or -1
    tern_bytes message;
    size_t outputs;  ///< how many things the service sent or requested
} tern_entry;

enum tern_output_kind {
    TERN_OUTPUT_REPLY = 0,
    TERN_OUTPUT_OFFER = 1,
    TERN_OUTPUT_SCHEDULE_TIMER = 2,
    TERN_OUTPUT_CANCEL_TIMER = 3,
    TERN_OUTPUT_CLOSE_SESSION = 4
};

typedef struct tern_output {
    int32_t kind;  ///< a tern_output_kind
    int64_t id;    ///< the session or the timer
    int64_t deadline_ns;
    tern_bytes message;
} tern_output;

/// A query that the replicas answered after the log entry at this position.
typedef struct tern_answered_query {
    int64_t log_position;
    tern_bytes request;
    int32_t has_failed;
    tern_bytes reply;  ///< the error, if it has failed
} tern_answered_query;

// Indexes count from 0. Bytes and instances are valid until the simulation is closed.
int32_t tern_simulation_get_result(tern_simulation simulation, tern_simulation_result* result);
int32_t tern_simulation_get_run(tern_simulation simulation, size_t run, tern_run* result);
int32_t tern_simulation_get_client_event(tern_simulation simulation, size_t run, size_t index,
                                         tern_client_event* result);
int32_t tern_simulation_get_entry(tern_simulation simulation, size_t run, size_t index,
                                  tern_entry* result);
int32_t tern_simulation_get_output(tern_simulation simulation, size_t run, size_t entry,
                                   size_t index, tern_output* result);
// These two return TERN_AGAIN after the last.
int32_t tern_simulation_get_event(tern_simulation simulation, size_t run, size_t index,
                                  tern_service_event* result);
int32_t tern_simulation_get_query(tern_simulation simulation, size_t run, size_t index,
                                  tern_answered_query* result);

#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-*, performance-enum-size, readability-identifier-naming)

#endif
