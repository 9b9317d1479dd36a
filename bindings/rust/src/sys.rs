//! Generated from tern/capi/tern.h by `bindings/rust/check generate`. Do not edit.

pub const TERN_ABI_VERSION: tern_constant = 1;
pub const TERN_NO_SESSION: tern_constant = -1;
pub const TERN_NEWEST_VERSION: tern_constant = -1;
pub type tern_constant = ::std::os::raw::c_int;
pub const TERN_OK: tern_status = 0;
pub const TERN_AGAIN: tern_status = 1;
pub const TERN_ERROR_FAILED: tern_status = -1;
pub const TERN_ERROR_ARGUMENT: tern_status = -2;
pub const TERN_ERROR_HANDLE: tern_status = -3;
pub const TERN_ERROR_BUSY: tern_status = -4;
pub const TERN_ERROR_STATE: tern_status = -5;
pub const TERN_ERROR_CONFIGURATION: tern_status = -6;
pub const TERN_ERROR_TIMEOUT: tern_status = -7;
pub const TERN_ERROR_DISCONNECTED: tern_status = -8;
pub const TERN_ERROR_CALLBACK: tern_status = -9;
pub const TERN_ERROR_DIVERGED: tern_status = -10;
pub const TERN_ERROR_SQL: tern_status = -11;
pub type tern_status = ::std::os::raw::c_int;
pub type tern_handle = u64;
pub type tern_context = tern_handle;
pub type tern_member = tern_handle;
pub type tern_client = tern_handle;
pub type tern_harness = tern_handle;
pub type tern_snapshot = tern_handle;
pub type tern_simulation = tern_handle;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_bytes {
    pub data: *const ::std::os::raw::c_char,
    pub length: usize,
}
extern "C" {
    pub fn tern_abi_version() -> i32;
}
extern "C" {
    pub fn tern_version() -> *const ::std::os::raw::c_char;
}
extern "C" {
    pub fn tern_last_error() -> *const ::std::os::raw::c_char;
}
extern "C" {
    pub fn tern_fail(text: *const ::std::os::raw::c_char) -> i32;
}
extern "C" {
    pub fn tern_close(handle: tern_handle) -> i32;
}
pub const TERN_FOLLOWER: tern_role = 0;
pub const TERN_CANDIDATE: tern_role = 1;
pub const TERN_LEADER: tern_role = 2;
pub type tern_role = ::std::os::raw::c_uint;
pub const TERN_CLOSED_BY_CLIENT: tern_close_reason = 0;
pub const TERN_CLOSED_BY_SERVICE: tern_close_reason = 1;
pub const TERN_CLOSED_BY_TIMEOUT: tern_close_reason = 2;
pub type tern_close_reason = ::std::os::raw::c_uint;
pub const TERN_SAVE_FIRST: tern_save_step = 0;
pub const TERN_SAVE_NEXT: tern_save_step = 1;
pub const TERN_SAVE_CANCEL: tern_save_step = 2;
pub type tern_save_step = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_event_options {
    pub size: usize,
    pub max_bytes: u64,
    pub consumers: *const *const ::std::os::raw::c_char,
    pub consumer_count: usize,
    pub drops_when_full: i32,
    pub since_version: i32,
    pub next: *const tern_event_options,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_service {
    pub size: usize,
    pub user: *mut ::std::os::raw::c_void,
    pub create: ::std::option::Option<
        unsafe extern "C" fn(
            user: *mut ::std::os::raw::c_void,
            instance: *mut *mut ::std::os::raw::c_void,
        ) -> i32,
    >,
    pub destroy: ::std::option::Option<unsafe extern "C" fn(instance: *mut ::std::os::raw::c_void)>,
    pub on_message: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            session: i64,
            message: *const ::std::os::raw::c_char,
            length: usize,
        ) -> i32,
    >,
    pub save: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            step: i32,
        ) -> i32,
    >,
    pub load: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            record: *const ::std::os::raw::c_char,
            length: usize,
        ) -> i32,
    >,
    pub on_timer: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            timer: i64,
        ) -> i32,
    >,
    pub on_session_open: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            session: i64,
        ) -> i32,
    >,
    pub on_session_close: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            session: i64,
            reason: i32,
        ) -> i32,
    >,
    pub on_new_term: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            term: i64,
            leader: i32,
        ) -> i32,
    >,
    pub on_version_change: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            previous_version: i32,
        ) -> i32,
    >,
    pub on_role_change: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            role: i32,
        ) -> i32,
    >,
    pub oldest_version: i32,
    pub newest_version: i32,
    pub exactly_once: i32,
    pub client_timeout_ns: i64,
    pub max_clients: u64,
    pub max_bytes_per_client: u64,
    pub max_bytes: u64,
    pub canonical_snapshots: i64,
    pub configure: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            service: *mut tern_service,
        ) -> i32,
    >,
    pub continues_after_failure: i64,
    pub on_query: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            caller: *const ::std::os::raw::c_char,
            caller_length: usize,
            request: *const ::std::os::raw::c_char,
            length: usize,
        ) -> i32,
    >,
    pub events: *const tern_event_options,
    pub key_timeout_ns: i64,
    pub max_key_bytes: u64,
    pub schema: *const *const ::std::os::raw::c_char,
    pub schema_count: usize,
    pub reads_only_store: i64,
    pub replies_depend_on_member: i64,
    pub fails_before_changes: i64,
    pub handlers: *const ::std::os::raw::c_char,
    pub on_handler: ::std::option::Option<
        unsafe extern "C" fn(
            instance: *mut ::std::os::raw::c_void,
            context: tern_context,
            index: i32,
            arguments: *const ::std::os::raw::c_char,
            length: usize,
        ) -> i32,
    >,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_cluster_info {
    pub time_ns: i64,
    pub log_position: i64,
    pub service_version: i32,
    pub member_id: i32,
    pub role: i32,
}
extern "C" {
    pub fn tern_get_cluster_info(context: tern_context, info: *mut tern_cluster_info) -> i32;
}
extern "C" {
    pub fn tern_get_sessions(
        context: tern_context,
        sessions: *mut *const i64,
        count: *mut usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_get_principal(
        context: tern_context,
        session: i64,
        principal: *mut tern_bytes,
    ) -> i32;
}
extern "C" {
    pub fn tern_answer(
        context: tern_context,
        session: i64,
        message: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_offer(
        context: tern_context,
        message: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_schedule_timer(context: tern_context, timer: i64, deadline_ns: i64) -> i32;
}
extern "C" {
    pub fn tern_cancel_timer(context: tern_context, timer: i64) -> i32;
}
extern "C" {
    pub fn tern_close_session(context: tern_context, session: i64) -> i32;
}
extern "C" {
    pub fn tern_emit(
        context: tern_context,
        event: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_events_full(context: tern_context, is_full: *mut i32) -> i32;
}
extern "C" {
    pub fn tern_set_metric(
        context: tern_context,
        name: *const ::std::os::raw::c_char,
        length: usize,
        value: i64,
    ) -> i32;
}
extern "C" {
    pub fn tern_reply(
        context: tern_context,
        reply: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_refuse(
        context: tern_context,
        reply: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_refuse_with(
        context: tern_context,
        http_status: i32,
        code: tern_bytes,
        message: tern_bytes,
        detail: tern_bytes,
    ) -> i32;
}
extern "C" {
    pub fn tern_get_caller(context: tern_context, caller: *mut tern_bytes) -> i32;
}
extern "C" {
    pub fn tern_schedule_command(
        context: tern_context,
        delay_ns: i64,
        name: tern_bytes,
        arguments: tern_bytes,
        id: *mut i64,
    ) -> i32;
}
extern "C" {
    pub fn tern_cancel_command(context: tern_context, id: i64) -> i32;
}
extern "C" {
    pub fn tern_write_record(
        context: tern_context,
        record: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
pub const TERN_SQL_NULL: tern_sql_type = 0;
pub const TERN_SQL_INTEGER: tern_sql_type = 1;
pub const TERN_SQL_REAL: tern_sql_type = 2;
pub const TERN_SQL_TEXT: tern_sql_type = 3;
pub const TERN_SQL_BLOB: tern_sql_type = 4;
pub type tern_sql_type = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_sql_value {
    pub type_: i32,
    pub integer: i64,
    pub real: f64,
    pub bytes: tern_bytes,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_sql_result {
    pub values: *const tern_sql_value,
    pub row_count: usize,
    pub columns: *const tern_bytes,
    pub column_count: usize,
    pub changes: i64,
    pub error_code: i32,
}
extern "C" {
    pub fn tern_execute(
        context: tern_context,
        sql: *const ::std::os::raw::c_char,
        length: usize,
        arguments: *const tern_sql_value,
        count: usize,
        result: *mut tern_sql_result,
    ) -> i32;
}
extern "C" {
    pub fn tern_member_start(
        service: *const tern_service,
        argc: i32,
        argv: *const *const ::std::os::raw::c_char,
        member: *mut tern_member,
    ) -> i32;
}
extern "C" {
    pub fn tern_member_start_main(
        service: *const tern_service,
        argc: i32,
        argv: *const *const ::std::os::raw::c_char,
        scripts: *const *const ::std::os::raw::c_char,
        member: *mut tern_member,
    ) -> i32;
}
extern "C" {
    pub fn tern_member_wait(member: tern_member, timeout_ns: i64, exit_code: *mut i32) -> i32;
}
extern "C" {
    pub fn tern_member_stop(member: tern_member) -> i32;
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_client_options {
    pub size: usize,
    pub endpoints: *const ::std::os::raw::c_char,
    pub settings: *const ::std::os::raw::c_char,
    pub exactly_once: i32,
    pub max_calls: u32,
    pub call_timeout_ns: i64,
    pub credentials: tern_bytes,
}
pub const TERN_EVENT_MESSAGE: tern_event_kind = 0;
pub const TERN_EVENT_RESULT: tern_event_kind = 1;
pub const TERN_EVENT_NEW_LEADER: tern_event_kind = 2;
pub const TERN_EVENT_REJECTED: tern_event_kind = 3;
pub const TERN_EVENT_QUERY_RESULT: tern_event_kind = 4;
pub type tern_event_kind = ::std::os::raw::c_uint;
pub const TERN_CALL_OK: tern_call_status = 0;
pub const TERN_CALL_FAILED: tern_call_status = 1;
pub const TERN_CALL_REPLY_LOST: tern_call_status = 2;
pub const TERN_CALL_NOT_APPLIED: tern_call_status = 3;
pub const TERN_CALL_OUTCOME_UNKNOWN: tern_call_status = 4;
pub type tern_call_status = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_event {
    pub kind: i32,
    pub status: i32,
    pub id: u64,
    pub bytes: tern_bytes,
}
extern "C" {
    pub fn tern_client_open(options: *const tern_client_options, client: *mut tern_client) -> i32;
}
extern "C" {
    pub fn tern_client_connect(client: tern_client, timeout_ns: i64) -> i32;
}
extern "C" {
    pub fn tern_client_reconnects(client: tern_client, count: *mut u64) -> i32;
}
extern "C" {
    pub fn tern_client_poll(client: tern_client, timeout_ns: i64, event: *mut tern_event) -> i32;
}
extern "C" {
    pub fn tern_client_send(
        client: tern_client,
        message: *const ::std::os::raw::c_void,
        length: usize,
        timeout_ns: i64,
    ) -> i32;
}
extern "C" {
    pub fn tern_client_begin_call(
        client: tern_client,
        command: *const ::std::os::raw::c_void,
        length: usize,
        timeout_ns: i64,
        call: *mut u64,
    ) -> i32;
}
extern "C" {
    pub fn tern_client_wait_call(
        client: tern_client,
        call: u64,
        timeout_ns: i64,
        result: *mut tern_event,
    ) -> i32;
}
extern "C" {
    pub fn tern_client_call(
        client: tern_client,
        command: *const ::std::os::raw::c_void,
        length: usize,
        result: *mut tern_event,
    ) -> i32;
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_cursor {
    pub sequence: u64,
    pub checksum: u64,
}
pub const TERN_CURSOR_TEXT_SIZE: tern_limit = 38;
pub const TERN_MAX_KEY_LENGTH: tern_limit = 255;
pub const TERN_MAX_QUERY_LENGTH: tern_limit = 65536;
pub type tern_limit = ::std::os::raw::c_uint;
extern "C" {
    pub fn tern_cursor_format(
        cursor: *const tern_cursor,
        text: *mut ::std::os::raw::c_char,
        size: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_cursor_parse(
        text: *const ::std::os::raw::c_char,
        length: usize,
        cursor: *mut tern_cursor,
    ) -> i32;
}
pub const TERN_REQUEST_COMMAND: tern_request_kind = 0;
pub const TERN_REQUEST_ADD_CONSUMER: tern_request_kind = 1;
pub const TERN_REQUEST_REMOVE_CONSUMER: tern_request_kind = 2;
pub const TERN_REQUEST_ACKNOWLEDGE: tern_request_kind = 3;
pub const TERN_REQUEST_QUERY: tern_request_kind = 4;
pub const TERN_REQUEST_EVENTS: tern_request_kind = 5;
pub const TERN_REQUEST_EVENT_STATUS: tern_request_kind = 6;
pub type tern_request_kind = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_request {
    pub size: usize,
    pub kind: i32,
    pub max_bytes: u32,
    pub bytes: tern_bytes,
    pub cursor: *const tern_cursor,
    pub key: tern_bytes,
    pub key_sequence: u64,
    pub principal: tern_bytes,
    pub consumer: tern_bytes,
}
pub const TERN_REFUSAL_NONE: tern_refusal = 0;
pub const TERN_REFUSAL_UNSUPPORTED: tern_refusal = 1;
pub const TERN_REFUSAL_INVALID: tern_refusal = 2;
pub const TERN_REFUSAL_FORBIDDEN: tern_refusal = 3;
pub const TERN_REFUSAL_KEY_REUSED: tern_refusal = 4;
pub const TERN_REFUSAL_STALE_SEQUENCE: tern_refusal = 5;
pub const TERN_REFUSAL_KEYS_FULL: tern_refusal = 6;
pub const TERN_REFUSAL_EVENTS_FULL: tern_refusal = 7;
pub const TERN_REFUSAL_UNKNOWN_CONSUMER: tern_refusal = 8;
pub const TERN_REFUSAL_TOO_MANY_CONSUMERS: tern_refusal = 9;
pub const TERN_REFUSAL_TRIMMED: tern_refusal = 10;
pub const TERN_REFUSAL_OTHER_HISTORY: tern_refusal = 11;
pub const TERN_REFUSAL_TOO_OLD: tern_refusal = 12;
pub const TERN_REFUSAL_ALREADY_ACKNOWLEDGED: tern_refusal = 14;
pub const TERN_REFUSAL_BY_SERVICE: tern_refusal = 15;
pub const TERN_REFUSAL_BY_SERVICE_REPLY_LOST: tern_refusal = 16;
pub type tern_refusal = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_service_event {
    pub cursor: tern_cursor,
    pub log_position: i64,
    pub time_ns: i64,
    pub ends_entry: i32,
    pub data: tern_bytes,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_consumer {
    pub name: tern_bytes,
    pub cursor: tern_cursor,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_event_status {
    pub oldest: tern_cursor,
    pub newest: tern_cursor,
    pub bytes: u64,
    pub max_bytes: u64,
    pub consumers: *const tern_consumer,
    pub consumer_count: usize,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_response {
    pub status: i32,
    pub refusal: i32,
    pub bytes: tern_bytes,
    pub cursor: tern_cursor,
    pub has_cursor: i32,
    pub events: *const tern_service_event,
    pub event_count: usize,
    pub event_status: *const tern_event_status,
}
extern "C" {
    pub fn tern_client_request(
        client: tern_client,
        request: *const tern_request,
        response: *mut tern_response,
    ) -> i32;
}
extern "C" {
    pub fn tern_client_begin_request(
        client: tern_client,
        request: *const tern_request,
        timeout_ns: i64,
        id: *mut u64,
    ) -> i32;
}
extern "C" {
    pub fn tern_client_last_response(client: tern_client, response: *mut tern_response) -> i32;
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_completion {
    pub kind: i32,
    pub id: u64,
    pub response: tern_response,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_completions {
    pub items: *const tern_completion,
    pub count: usize,
    pub reconnects: u64,
}
extern "C" {
    pub fn tern_client_take(
        client: tern_client,
        timeout_ns: i64,
        taken: *mut *mut tern_completions,
    ) -> i32;
}
extern "C" {
    pub fn tern_completions_free(taken: *mut tern_completions);
}
extern "C" {
    pub fn tern_client_descriptor(
        client: tern_client,
        descriptor: *mut ::std::os::raw::c_int,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_open(
        service: *const tern_service,
        version: i32,
        harness: *mut tern_harness,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_connect(
        harness: tern_harness,
        principal: *const ::std::os::raw::c_void,
        length: usize,
        session: *mut i64,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_disconnect(harness: tern_harness, session: i64, reason: i32) -> i32;
}
extern "C" {
    pub fn tern_harness_is_connected(
        harness: tern_harness,
        session: i64,
        is_connected: *mut i32,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_send(
        harness: tern_harness,
        session: i64,
        message: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_request(
        harness: tern_harness,
        session: i64,
        request: *const tern_request,
        response: *mut tern_response,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_verify_events(harness: tern_harness) -> i32;
}
extern "C" {
    pub fn tern_harness_verify_outcomes(harness: tern_harness, other: tern_harness) -> i32;
}
extern "C" {
    pub fn tern_harness_take_reply(
        harness: tern_harness,
        session: i64,
        reply: *mut tern_bytes,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_advance(harness: tern_harness, duration_ns: i64) -> i32;
}
extern "C" {
    pub fn tern_harness_time(harness: tern_harness, time_ns: *mut i64) -> i32;
}
extern "C" {
    pub fn tern_harness_raise_version(harness: tern_harness, version: i32) -> i32;
}
extern "C" {
    pub fn tern_harness_instance(
        harness: tern_harness,
        instance: *mut *mut ::std::os::raw::c_void,
    ) -> i32;
}
extern "C" {
    pub fn tern_harness_take_snapshot(harness: tern_harness, snapshot: *mut tern_snapshot) -> i32;
}
extern "C" {
    pub fn tern_harness_restart(harness: tern_harness, snapshot: tern_snapshot) -> i32;
}
extern "C" {
    pub fn tern_snapshot_record(
        snapshot: tern_snapshot,
        index: usize,
        record: *mut tern_bytes,
    ) -> i32;
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_simulation_options {
    pub size: usize,
    pub user: *mut ::std::os::raw::c_void,
    pub command: ::std::option::Option<
        unsafe extern "C" fn(
            user: *mut ::std::os::raw::c_void,
            context: tern_context,
            client: i32,
            number: i64,
        ) -> i32,
    >,
    pub trace: ::std::option::Option<
        unsafe extern "C" fn(
            user: *mut ::std::os::raw::c_void,
            line: *const ::std::os::raw::c_char,
            length: usize,
        ),
    >,
    pub members: i32,
    pub clients: i32,
    pub first_seed: u64,
    pub seeds: i32,
    pub seconds: i32,
    pub ignore_snapshot_bytes: i32,
    pub query: ::std::option::Option<
        unsafe extern "C" fn(
            user: *mut ::std::os::raw::c_void,
            context: tern_context,
            client: i32,
            number: i64,
        ) -> i32,
    >,
}
extern "C" {
    pub fn tern_random(context: tern_context, min: i64, max: i64, number: *mut i64) -> i32;
}
extern "C" {
    pub fn tern_set_command(
        context: tern_context,
        command: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_set_caller(
        context: tern_context,
        caller: *const ::std::os::raw::c_void,
        length: usize,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulate(
        service: *const tern_service,
        options: *const tern_simulation_options,
        simulation: *mut tern_simulation,
    ) -> i32;
}
pub const TERN_CULPRIT_NONE: tern_culprit = 0;
pub const TERN_CULPRIT_SERVICE: tern_culprit = 1;
pub const TERN_CULPRIT_TEST: tern_culprit = 2;
pub const TERN_CULPRIT_TERN: tern_culprit = 3;
pub type tern_culprit = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_simulation_result {
    pub culprit: i32,
    pub runs: usize,
    pub report: tern_bytes,
    pub seed: u64,
    pub log_position: i64,
    pub entry: tern_bytes,
    pub problem: tern_bytes,
    pub likely_cause: tern_bytes,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_run {
    pub seed: u64,
    pub client_events: usize,
    pub entries: usize,
    pub restarts_from_snapshot: i32,
    pub final_instance: *mut ::std::os::raw::c_void,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_client_event {
    pub is_reply: i32,
    pub client: i32,
    pub session: i64,
    pub time_ns: i64,
    pub message: tern_bytes,
}
pub const TERN_ENTRY_SESSION_OPEN: tern_entry_kind = 0;
pub const TERN_ENTRY_SESSION_CLOSE: tern_entry_kind = 1;
pub const TERN_ENTRY_COMMAND: tern_entry_kind = 2;
pub const TERN_ENTRY_OFFERED_MESSAGE: tern_entry_kind = 3;
pub const TERN_ENTRY_TIMER: tern_entry_kind = 4;
pub const TERN_ENTRY_NEW_TERM: tern_entry_kind = 5;
pub type tern_entry_kind = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_entry {
    pub kind: i32,
    pub log_position: i64,
    pub time_ns: i64,
    pub id: i64,
    pub message: tern_bytes,
    pub outputs: usize,
}
pub const TERN_OUTPUT_REPLY: tern_output_kind = 0;
pub const TERN_OUTPUT_OFFER: tern_output_kind = 1;
pub const TERN_OUTPUT_SCHEDULE_TIMER: tern_output_kind = 2;
pub const TERN_OUTPUT_CANCEL_TIMER: tern_output_kind = 3;
pub const TERN_OUTPUT_CLOSE_SESSION: tern_output_kind = 4;
pub type tern_output_kind = ::std::os::raw::c_uint;
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_output {
    pub kind: i32,
    pub id: i64,
    pub deadline_ns: i64,
    pub message: tern_bytes,
}
#[repr(C)]
#[derive(Debug, Copy, Clone)]
pub struct tern_answered_query {
    pub log_position: i64,
    pub request: tern_bytes,
    pub has_failed: i32,
    pub reply: tern_bytes,
}
extern "C" {
    pub fn tern_simulation_get_result(
        simulation: tern_simulation,
        result: *mut tern_simulation_result,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_run(
        simulation: tern_simulation,
        run: usize,
        result: *mut tern_run,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_client_event(
        simulation: tern_simulation,
        run: usize,
        index: usize,
        result: *mut tern_client_event,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_entry(
        simulation: tern_simulation,
        run: usize,
        index: usize,
        result: *mut tern_entry,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_output(
        simulation: tern_simulation,
        run: usize,
        entry: usize,
        index: usize,
        result: *mut tern_output,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_event(
        simulation: tern_simulation,
        run: usize,
        index: usize,
        result: *mut tern_service_event,
    ) -> i32;
}
extern "C" {
    pub fn tern_simulation_get_query(
        simulation: tern_simulation,
        run: usize,
        index: usize,
        result: *mut tern_answered_query,
    ) -> i32;
}
