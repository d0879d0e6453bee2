//! Futures that are compiled once.
//!
//! The compiler copies a future, all that it awaits, and the code that drops them into each codegen unit that uses it.
//! `Box::pin` keeps the type, and so the copies. A `dyn Future` ends them, for one allocation and an indirect call.
//! Box a large future that has many callers, unless every read runs it.

use std::any::Any;

use futures_util::future::{self, BoxFuture, JoinAll, TryJoinAll};
use tokio::task::JoinError;

use crate::platform::system;

/// Moves a future to the heap, and hides its type from the caller.
pub(crate) fn boxed<'a, T>(future: impl Future<Output = T> + Send + 'a) -> BoxFuture<'a, T> {
    future.erase()
}

/// As [`future::join_all`], which is then compiled once for each type of output.
pub(crate) fn join_all<'a, T>(
    futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>,
) -> JoinAll<BoxFuture<'a, T>> {
    future::join_all(box_all(futures))
}

/// As [`future::try_join_all`], which is then compiled once for each type of output.
pub(crate) fn try_join_all<'a, T, E>(
    futures: impl IntoIterator<Item: Future<Output = Result<T, E>> + Send + 'a>,
) -> TryJoinAll<BoxFuture<'a, Result<T, E>>> {
    future::try_join_all(box_all(futures))
}

/// As [`tokio::task::spawn_blocking`], whose task is then compiled once. The work starts at once, and outlives the future.
pub(crate) fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(|| Box::new(work()));
    let task = system::spawn_blocking(work);
    async { Ok(*task.await?.downcast().expect("the work returns this type")) }
}

fn box_all<'a, T>(futures: impl IntoIterator<Item: Future<Output = T> + Send + 'a>) -> Vec<BoxFuture<'a, T>> {
    futures.into_iter().map(boxed).collect()
}

/// A method is compiled with the module of its future. A function would gather all futures in one huge unit.
trait Erase<'a>: Future + Send + Sized + 'a {
    /// Inlining would put the vtable into the caller, and the future's code with it.
    #[inline(never)]
    fn erase(self) -> BoxFuture<'a, Self::Output> {
        Box::pin(self)
    }
}

impl<'a, F: Future + Send + 'a> Erase<'a> for F {}
