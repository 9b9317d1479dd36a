//! Named commands and queries. `docs/handlers.md` is the guide.

use std::fmt;

use schemars::generate::SchemaSettings;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::Serialize;
use serde_json::{json, Value};

use crate::{ffi, sys, Context, Error, Result};

/// The result of a handler, in which `?` works on any error. A [`Problem`] refuses the request, and
/// any other error fails it.
pub type HandlerResult<T> = Result<T, Box<dyn std::error::Error>>;

type Run<S> = Box<dyn Fn(&mut S, &mut Context, &[u8]) -> HandlerResult<Vec<u8>>>;

/// The refusal of a handler. It undoes the command's rows, events and requests, but not changes to
/// the service's fields.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Problem {
    /// From 400 to 499.
    pub http_status: u16,
    /// Such as `insufficient_funds`.
    pub code: String,
    /// For people. If it is empty, the code stands in.
    pub message: String,
    /// A JSON object.
    pub detail: Value,
}

impl Problem {
    /// Returns a refusal without details.
    pub fn new(http_status: u16, code: &str) -> Self {
        Self { http_status, code: code.into(), message: String::new(), detail: json!({}) }
    }

    /// Sets the details. It panics if they have no JSON form.
    #[must_use]
    pub fn with(self, detail: impl Serialize) -> Self {
        Self { detail: json!(detail), ..self }
    }

    pub(crate) fn parse(reply: &[u8]) -> Option<Self> {
        let mut it: Value = serde_json::from_slice(reply).ok()?;
        Some(Self {
            http_status: it["http_status"].as_u64()?.try_into().ok()?,
            code: it["error"].as_str()?.into(),
            message: it["message"].as_str()?.into(),
            detail: it["detail"].take(),
        })
    }

    pub(crate) fn refuse(&self, context: sys::tern_context) -> Result<()> {
        let detail = self.detail.to_string();
        let [code, message, detail] =
            [&self.code, &self.message, &detail].map(|it| sys::tern_bytes::new(it.as_bytes()));
        // SAFETY: The library validates the context and copies the bytes.
        ffi::check(unsafe {
            sys::tern_refuse_with(context, self.http_status.into(), code, message, detail)
        })
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.code, self.detail)
    }
}

impl std::error::Error for Problem {}

/// The handlers of a service, which [`StateMachine::handlers`](crate::StateMachine::handlers) adds.
/// A handler without arguments takes `()`.
pub struct Handlers<S> {
    descriptions: Vec<Handler>,
    runs: Vec<Run<S>>,
}

impl<S: 'static> Handlers<S> {
    pub(crate) fn of(declare: impl FnOnce(&mut Self)) -> Self {
        let mut handlers = Self { descriptions: Vec::new(), runs: Vec::new() };
        declare(&mut handlers);
        handlers
    }

    /// Adds a named command.
    pub fn command<
        A: DeserializeOwned + JsonSchema + 'static,
        R: Serialize + JsonSchema + 'static,
    >(
        &mut self,
        name: &str,
        method: fn(&mut S, &mut Context, A) -> HandlerResult<R>,
    ) -> &mut Handler {
        self.add("command", name, method)
    }

    /// Adds a named query.
    pub fn query<
        A: DeserializeOwned + JsonSchema + 'static,
        R: Serialize + JsonSchema + 'static,
    >(
        &mut self,
        name: &str,
        method: fn(&S, &Context, A) -> HandlerResult<R>,
    ) -> &mut Handler {
        self.add("query", name, move |service: &mut S, cx: &mut Context, it| {
            method(service, cx, it)
        })
    }

    fn add<A: DeserializeOwned + JsonSchema, R: Serialize + JsonSchema>(
        &mut self,
        kind: &str,
        name: &str,
        method: impl Fn(&mut S, &mut Context, A) -> HandlerResult<R> + 'static,
    ) -> &mut Handler {
        let mut arguments = schema_of::<A>(SchemaSettings::default());
        let is_unit = arguments["type"] == "null";
        if is_unit {
            arguments = json!({"type": "object", "properties": {}});
        }
        // A misspelt optional field would go unnoticed. Flattened enums have further fields.
        let open = ["additionalProperties", "anyOf", "oneOf"];
        if arguments["type"] == "object" && open.iter().all(|it| arguments.get(it).is_none()) {
            arguments["additionalProperties"] = false.into();
        }
        self.runs.push(Box::new(move |service, cx, text| {
            let arguments =
                serde_json::from_slice(if is_unit { b"null" } else { text }).map_err(|it| {
                    Problem { message: it.to_string(), ..Problem::new(400, "invalid_arguments") }
                })?;
            Ok(serde_json::to_vec(&method(service, cx, arguments)?)?)
        }));
        let result = schema_of::<R>(SchemaSettings::default().for_serialize());
        self.descriptions.push(Handler(
            json!({"name": name, "kind": kind, "arguments": arguments, "result": result, "refusals": []}),
        ));
        self.descriptions.last_mut().expect("it has just been added")
    }

    /// Returns the text for `tern_service::handlers`, unless there are none.
    pub(crate) fn describe(&self) -> Option<String> {
        let all: Value = self.descriptions.iter().map(|it| it.0.clone()).collect();
        (!self.runs.is_empty()).then(|| all.to_string())
    }

    pub(crate) fn run(
        &self,
        index: usize,
        service: &mut S,
        context: sys::tern_context,
        arguments: &[u8],
    ) -> HandlerResult<()> {
        let mut cx = Context::new(context, sys::TERN_NO_SESSION.into());
        match self.runs[index](service, &mut cx, arguments) {
            Ok(it) => {
                // SAFETY: The library validates the context and copies the bytes.
                ffi::check(unsafe { sys::tern_reply(context, it.as_ptr().cast(), it.len()) })?
            }
            Err(error) => error.downcast::<Problem>()?.refuse(context)?,
        }
        Ok(cx.finish()?)
    }
}

impl<S> fmt::Debug for Handlers<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.descriptions.fmt(f)
    }
}

/// The options of a handler that has just been added.
#[derive(Debug)]
pub struct Handler(Value);

impl Handler {
    /// The handler exists from this service version on, and replaces an older one of its name.
    pub fn since(&mut self, version: u8) -> &mut Self {
        self.set("since", version.into())
    }

    /// Only the service itself can call it, through [`Context::schedule`] or [`Context::offer`].
    pub fn internal(&mut self) -> &mut Self {
        self.set("internal", true.into())
    }

    /// Adds a sentence to the OpenAPI description.
    pub fn summary(&mut self, text: &str) -> &mut Self {
        self.set("summary", text.into())
    }

    /// Adds a [`Problem`] with details of this type to the OpenAPI description.
    pub fn refuses<Detail: JsonSchema>(&mut self, http_status: u16, code: &str) -> &mut Self {
        let detail = schema_of::<Detail>(SchemaSettings::default().for_serialize());
        if let Some(refusals) = self.0["refusals"].as_array_mut() {
            refusals.push(json!({"http_status": http_status, "error": code, "detail": detail}));
        }
        self
    }

    fn set(&mut self, name: &str, value: Value) -> &mut Self {
        self.0[name] = value;
        self
    }
}

fn schema_of<T: JsonSchema>(mut settings: SchemaSettings) -> Value {
    settings.inline_subschemas = true;
    settings.meta_schema = None;
    settings.into_generator().into_root_schema_for::<T>().to_value()
}

/// Returns the bytes that call a handler, for anything that takes a command or a query.
pub fn named(name: &str, arguments: impl Serialize) -> Result<Vec<u8>> {
    if name.is_empty() || name.contains(' ') {
        return Err(Error::invalid(format!("{name:?} is not the name of a handler")));
    }
    Ok([&b"\xF7NAME\x9C"[..], name.as_bytes(), b" ", &encode_arguments(arguments)?].concat())
}

pub(crate) fn encode_arguments(arguments: impl Serialize) -> Result<Vec<u8>> {
    let text = serde_json::to_vec(&arguments).map_err(|it| Error::invalid(it.to_string()))?;
    Ok(if text == b"null" { Vec::new() } else { text })
}
