//! Which types may cross threads. A mistake here fails to compile.

use tern::{Client, CommandRequest, Context, Error, Harness, Member, PlainClient, Snapshot};

use crate::support::Counter;

/// The call is ambiguous if the type has the trait.
macro_rules! assert_lacks {
    ($bound:ident: $($type:ty),*) => {$(
        const _: fn() = || {
            trait Ambiguous<Which> {
                fn check() {}
            }
            impl<T> Ambiguous<()> for T {}
            impl<T: $bound> Ambiguous<u8> for T {}
            <$type as Ambiguous<_>>::check();
        };
    )*};
}

assert_lacks!(Send: Harness<Counter>, Context, CommandRequest);
assert_lacks!(Sync: Harness<Counter>, Context, CommandRequest, Snapshot);

const _: fn() = || {
    fn shared<T: Send + Sync>() {}
    fn movable<T: Send>() {}
    shared::<(Member<Counter>, Client, PlainClient, Error)>();
    movable::<Snapshot>();
};
