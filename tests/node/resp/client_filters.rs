//! The filters of CLIENT LIST and CLIENT KILL. The errors are those of Valkey 9, or of Redis where it has the filter.

use crate::harness::eventually;
use crate::harness::layout::alone;
use crate::harness::link::Link;

/// The names of the listed connections.
fn names(link: &mut Link, filters: &str) -> String {
    let list = link.call(&format!("CLIENT LIST {filters}"));
    assert!(!list.starts_with('-'), "{filters}: {list}");
    list.split(' ').filter_map(|field| field.strip_prefix("name=")).collect()
}

/// Goal: each filter selects its connections, its negation selects the others, and KILL closes what LIST shows.
#[test]
fn filters_select_connections() {
    let (_directory, mut node) = alone(&[]);
    let local = node.redis_address();
    let [mut a, mut b, mut c] = ["a", "b", "c"].map(|name| {
        let mut link = Link::to_address(local);
        link.check(&[(&format!("CLIENT SETNAME {name}"), "OK")]);
        link
    });
    let (id_a, id_b, info) = (a.number("CLIENT ID"), b.number("CLIENT ID"), b.call("CLIENT INFO"));
    let address = info.split(' ').find_map(|field| field.strip_prefix("addr=")).expect("an address");
    b.calls(&["SELECT 3", "CLIENT CAPA other redirect", "CLIENT NO-TOUCH ON", "CLIENT NO-EVICT ON"]);
    c.calls(&["CLIENT SETINFO LIB-NAME lib", "CLIENT SETINFO LIB-VER 1.0", "SUBSCRIBE x"]);
    for (filter, selected) in [
        (&*format!("ID {id_a} {id_b} 999"), "ab"),
        (&*format!("ADDR {address}"), "b"),
        (&*format!("LADDR {local}"), "abc"),
        ("IP 127.0.0.1", "abc"),
        ("IP 127.0.0", ""),
        ("TYPE normal", "ab"),
        ("TYPE primary", ""),
        ("USER default", "abc"),
        ("NAME b", "b"),
        ("FLAGS Te", "b"),
        ("FLAGS TP", ""),
        ("FLAGS N", "a"),
        ("DB 3", "b"),
        ("CAPA r", "b"),
        ("LIB-NAME lib", "c"),
        ("lib-ver 1.0", "c"),
    ] {
        assert_eq!(names(&mut a, filter), selected, "{filter}");
        let others: String = "abc".chars().filter(|name| !selected.contains(*name)).collect();
        assert_eq!(names(&mut a, &format!("NOT-{filter}")), others, "NOT-{filter}");
    }
    assert_eq!(names(&mut a, &format!("ID {id_a} {id_b} SKIPME yes TYPE normal")), "b");
    assert_eq!(names(&mut a, "MAXAGE 100000") + &names(&mut a, "IDLE 100000"), "");
    eventually("b and c are idle", || (names(&mut a, "MAXAGE 1 IDLE 1") == "bc").then_some(()));
    a.check(&[
        ("CLIENT LIST ID 1 x", "-ERR Invalid client ID"),
        ("CLIENT KILL ID 0", "-ERR client-id should be greater than 0"),
        ("CLIENT KILL ID 1 x", "-ERR syntax error"),
        ("CLIENT KILL MAXAGE 0", "-ERR maxage should be greater than 0"),
        ("CLIENT KILL IDLE x", "-ERR idle is not an integer or out of range"),
        ("CLIENT KILL NOT-DB 16", "-ERR NOT-DB number should be between 0 and 15"),
        ("CLIENT KILL FLAGS Q", "-ERR Unknown flags found in the provided filter: Q"),
        ("CLIENT KILL NOT-CAPA x", "-ERR Unknown capa found in the NOT-CAPA filter: x"),
        ("CLIENT KILL NOT-USER nobody", "-ERR No such user 'nobody'"),
        ("CLIENT KILL NOT-IDLE 1", "-ERR syntax error"),
        ("CLIENT KILL TYPE normal SKIPME", "-ERR syntax error"),
        ("CLIENT KILL MAXAGE 1 NOT-LIB-NAME lib", "1"),
    ]);
    assert_eq!(b.rest(), b"");
    c.check(&[("PING", "[pong ]")]);
}
