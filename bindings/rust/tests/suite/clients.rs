//! Both clients, against a member in this process or against none.

use std::future::Future;
use std::pin::pin;
use std::sync::{mpsc, Arc};
use std::task::{self, Poll, Wake, Waker};
use std::time::Duration;

use tern::{AsyncClient, PlainClient, PlainEvent, Result, StateMachine};
use tern::{CallId, Client, ClientOptions, Context, ErrorKind, Event, LoadResult, Member};

use crate::support::{assert_error, wait_for, Site, PATIENCE};

struct Chatty;

impl StateMachine for Chatty {
    const EXACTLY_ONCE: bool = true;
    fn on_message(&mut self, cx: &mut Context, message: &[u8]) {
        if message == b"leave" {
            return cx.close_session(cx.sender().unwrap());
        }
        cx.answer("working");
        cx.answer(message);
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        []
    }
    fn load(&mut self, _record: &[u8], _version: u8) -> LoadResult {
        Ok(())
    }
}

#[test]
fn both_clients_work_with_one_member() -> Result<()> {
    let site = Site::new(1);
    let member = Member::start(|| Chatty, site.flags(0))?;

    let options = ClientOptions { max_calls: 1, ..Default::default() };
    let mut client = Client::with_options(&site.members, &options)?;
    assert_eq!(client.try_call("first")?, Some(CallId(1)));
    assert_eq!(client.try_call("too many")?, None);
    assert_eq!(client.poll(PATIENCE)?, Some(Event::Message(b"working")));
    assert_eq!(client.poll(PATIENCE)?, Some(Event::Finished(CallId(1), Ok(b"first"))));
    assert_eq!(client.poll(Duration::ZERO)?, None);
    assert_error(client.call(vec![0; 32 << 20]), ErrorKind::NotApplied, &[]);
    let reply = std::thread::spawn(move || client.call("")).join().unwrap();
    assert_eq!(reply?, b"");

    let mut plain = wait_for("a session", || PlainClient::connect(&site.members, &options).ok());
    plain.send("second", PATIENCE)?;
    assert_eq!(plain.poll(PATIENCE)?, Some(PlainEvent::Message(b"working")));
    assert_eq!(plain.poll(PATIENCE)?, Some(PlainEvent::Message(b"second")));
    plain.send("leave", PATIENCE)?;
    assert_error(plain.poll(PATIENCE), ErrorKind::Disconnected, &[]);

    assert!(!member.wait(Duration::ZERO)?);
    member.stop();
    assert!(member.wait(PATIENCE)?);
    Ok(())
}

#[test]
fn threads_that_share_a_client_get_their_own_replies() -> Result<()> {
    let site = Site::new(1);
    let _member = Member::start(|| Chatty, site.flags(0))?;
    let client = &Client::new(&site.members)?;
    std::thread::scope(|scope| {
        for thread in 0..8 {
            scope.spawn(move || {
                for command in (0..100).map(|call| format!("{thread} {call}")) {
                    assert_eq!(client.call_shared(&command).unwrap(), command.as_bytes());
                }
            });
        }
    });
    assert_eq!(client.reconnects()?, 0);
    wait_for("a new session", || {
        client.call_shared("leave").unwrap();
        (client.reconnects().unwrap() > 0).then_some(())
    });
    Ok(())
}

/// The smallest executor: it polls a future only after its waker has been called.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Bell(mpsc::Sender<()>);
    impl Wake for Bell {
        fn wake(self: Arc<Self>) {
            let _ = self.0.send(());
        }
    }
    let (sender, receiver) = mpsc::channel();
    let (waker, mut future) = (Arc::new(Bell(sender)).into(), pin!(future));
    loop {
        match future.as_mut().poll(&mut task::Context::from_waker(&waker)) {
            Poll::Ready(output) => return output,
            Poll::Pending => receiver.recv_timeout(PATIENCE).expect("nobody woke the future"),
        }
    }
}

#[test]
fn futures_get_their_own_replies_although_few_may_be_unfinished() -> Result<()> {
    fn sendable<T: Send>(future: T) -> T {
        future
    }
    let site = Site::new(1);
    let _member = Member::start(|| Chatty, site.flags(0))?;
    let options = ClientOptions { max_calls: 2, ..Default::default() };
    let client = &AsyncClient::with_options(&site.members, &options)?;
    let _ = pin!(client.call("dropped")).poll(&mut task::Context::from_waker(Waker::noop()));
    std::thread::scope(|scope| {
        for thread in 0..8 {
            scope.spawn(move || {
                for command in (0..100).map(|call| format!("{thread} {call}")) {
                    let reply = block_on(sendable(client.call(&command)));
                    assert_eq!(reply.unwrap(), command.as_bytes());
                }
            });
        }
    });
    assert_error(block_on(client.call(vec![0; 32 << 20])), ErrorKind::NotApplied, &[]);
    assert_error(block_on(client.query("")), ErrorKind::NotAnswered, &[]);
    Ok(())
}

#[test]
fn without_a_cluster_nothing_is_applied() -> Result<()> {
    let site = Site::new(1);
    let options = ClientOptions {
        call_timeout: Duration::from_millis(100),
        settings: "aeron.cluster.message.timeout=100ms".into(),
        ..Default::default()
    };
    let mut client = Client::with_options(&site.members, &options)?;
    assert_error(client.call("hello"), ErrorKind::NotApplied, &[]);
    client.try_call("hello")?;
    let Some(Event::Finished(_, reply)) = client.poll(PATIENCE)? else { panic!("no result") };
    assert_error(reply, ErrorKind::NotApplied, &[]);
    assert_error(PlainClient::connect(&site.members, &options), ErrorKind::Timeout, &[]);
    Ok(())
}

#[test]
fn invalid_input_is_an_error() -> Result<()> {
    assert_error(Client::new("localhost:1\0"), ErrorKind::InvalidInput, &["zero byte"]);
    assert_error(Client::new(""), ErrorKind::InvalidInput, &[]);
    let options = ClientOptions { call_timeout: Duration::ZERO, ..Default::default() };
    assert_error(
        Client::with_options("localhost:1", &options),
        ErrorKind::InvalidInput,
        &["call_timeout"],
    );
    let member = Member::start(|| Chatty, ["--no-such-flag"])?;
    assert_error(member.wait(PATIENCE), ErrorKind::InvalidInput, &["--no-such-flag"]);
    Ok(())
}
