//! All tests are one program, which links once. Run them with `bindings/rust/check test BUILD_DIR`.

mod allocations;
mod clients;
mod failures;
#[allow(dead_code)] // It includes the `main` of an example.
mod guide;
mod handlers;
mod harness;
mod processes;
mod reads;
mod simulation;
mod store;
mod support;
mod threads;
