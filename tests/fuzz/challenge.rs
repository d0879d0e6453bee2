//! The challenge between peers. The bytes are all that one side sends, and each side reads them in turn.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

use kvorum::raft::challenge::{self, Nonce};
use tokio::io::join;

const SECRET: &[u8] = b"the secret of the fuzz target";
const ADDRESS: &str = "kvorum-1:7000";
const CALLER_NONCE: Nonce = [1; 16];
const RECEIVER_NONCE: Nonce = [2; 16];

/// All that a side sends if it knows the secret. Python's `hmac` has computed their proofs.
const CALLER: &[u8] = include_bytes!("seeds/challenge/caller");
const RECEIVER: &[u8] = include_bytes!("seeds/challenge/receiver");

/// The bytes of a side before its proof.
const CALLER_HEAD_BYTES: usize = CALLER.len() - 32;
const RECEIVER_HEAD_BYTES: usize = RECEIVER.len() - 32;

fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("a side waits although the connection has ended"),
    }
}

/// Whether a receiver accepts the bytes.
fn receive(mut bytes: &[u8]) -> bool {
    let (whole, mut sent) = (bytes, Vec::new());
    let secrets = [b"a secret that nobody uses".to_vec(), SECRET.to_vec()];
    let result =
        finish(challenge::respond(&mut join(&mut bytes, &mut sent), &secrets, ADDRESS, RECEIVER_NONCE));
    assert_eq!(result.is_ok(), whole.starts_with(CALLER), "only the true caller passes");
    match result {
        Ok(secret) => assert_eq!((secret, &sent[..], bytes), (SECRET, RECEIVER, &whole[CALLER.len()..])),
        Err(_) => assert!(sent.len() <= RECEIVER_HEAD_BYTES, "a stranger gets no proof"),
    }
    whole.starts_with(CALLER)
}

/// Whether a caller accepts the bytes.
fn call(mut bytes: &[u8]) -> bool {
    let (whole, mut sent) = (bytes, Vec::new());
    let result = finish(challenge::call(&mut join(&mut bytes, &mut sent), SECRET, ADDRESS, CALLER_NONCE));
    assert_eq!(result.is_ok(), whole.starts_with(RECEIVER), "only the true receiver passes");
    if result.is_ok() {
        assert_eq!((&sent[..], bytes), (CALLER, &whole[RECEIVER.len()..]));
    }
    let address = CALLER_HEAD_BYTES..RECEIVER_HEAD_BYTES - 1;
    if whole.get(address.clone()) != RECEIVER.get(address) {
        assert_eq!(sent, CALLER[..CALLER_HEAD_BYTES], "another address gets no proof");
    }
    result.is_ok()
}

/// A side accepts exactly the bytes of the true other side, and leaves the bytes after them unread.
pub fn check(bytes: &[u8]) -> bool {
    let is_caller = receive(bytes);
    let is_receiver = call(bytes);
    is_caller || is_receiver
}
