//! The dashboard's pages for collections and databases, as a browser without scripts uses them.

use crate::harness::http::Response;
use crate::harness::layout::{Deployment, Layout, layouts};
use crate::harness::link::Link;
use crate::harness::reply::Reply;

const PAGE: (&str, &str) = ("Accept", "text/html");
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

/// A node, a browser and a Redis client.
struct Stage {
    node: Deployment,
    link: Link,
}

impl Stage {
    fn new(mut node: Deployment) -> Stage {
        Stage { link: Link::to_node(&mut node), node }
    }

    /// The strings and numbers of a reply, separated by spaces.
    fn ask(&mut self, line: &str) -> String {
        self.link.begin(&[line]);
        let reply = self.link.tree();
        assert!(reply.is_success(), "{reply:?}");
        reply.leaves().iter().map(Reply::text).collect::<Vec<_>>().join(" ")
    }

    fn ask_bytes(&mut self, words: &[&[u8]]) -> Vec<u8> {
        self.link.send(&[words.iter().map(|word| word.to_vec()).collect()]);
        self.link.reply()
    }

    #[track_caller]
    fn page(&self, address: &str) -> String {
        let page = self.node.send("GET", address, &[PAGE], b"");
        assert_eq!(page.status, 200, "{address}");
        text(&page)
    }

    fn post(&self, address: &str, form: &str) -> Response {
        self.node.send("POST", address, &[PAGE, FORM], form.as_bytes())
    }

    /// Sends the form of an element to `/keys/element/ACTION`. `typed` goes before the page's hidden fields.
    fn press(&self, page: &str, action: &str, typed: &str) -> Response {
        let path = format!("/keys/element/{action}");
        let address = path.clone() + &between(page, &format!("action=\"{path}"), "\"")[0];
        let hidden = between(page, "type=\"hidden\" name=\"", "\">").join("&").replace("\" value=\"", "=");
        self.post(&address, &format!("{typed}&{hidden}"))
    }

    /// The page of the element in a row.
    fn open(&self, key: &str, row: usize) -> String {
        self.page(&between(&self.page(&format!("/keys?key={key}")), "class=\"cell\" href=\"", "\"")[row])
    }
}

fn text(page: &Response) -> String {
    String::from_utf8(page.body.clone()).expect("text")
}

/// Each text between the two marks.
fn between(page: &str, start: &str, end: &str) -> Vec<String> {
    let parts = page.split(start).skip(1).filter_map(|rest| rest.split(end).next());
    parts.map(|part| part.replace("&#38;", "&")).collect()
}

/// The names in the rows of a page.
fn names(page: &str) -> Vec<String> {
    let cells = between(page, "<a class=\"cell\"", "</a>");
    cells.iter().flat_map(|cell| between(cell, "\"mono\">", "<")).collect()
}

fn pager(page: &str, name: &str) -> Option<String> {
    between(page, &format!("id=\"page-{name}\" class=\"button\" href=\""), "\"").pop()
}

/// Goal: the forms create each type with its TTL in the selected database, and never replace a key of another type.
#[test]
fn keys_of_every_type_are_created_in_their_database() {
    for node in layouts(&[]) {
        let mut stage = Stage::new(node);
        for kind in ["string", "hash", "list", "set", "zset"] {
            let form = format!("name=a:{kind}&type={kind}&field=f&score=1.5&value=v&ttl=1&unit=days");
            let created = stage.post("/keys/save?database=3", &form);
            assert!(stage.page(created.header("location").expect("a redirect")).contains("Saved"));
            for other in ["string", "list"].into_iter().filter(|other| *other != kind) {
                let taken =
                    stage.post("/keys/save?database=3", &format!("name=a:{kind}&type={other}&value=mine"));
                assert!(taken.status == 412 && text(&taken).contains("mine</textarea>"), "{other} on {kind}");
            }
        }
        assert_eq!([stage.ask("DBSIZE"), stage.ask("SET a:0 v"), stage.ask("SELECT 3")], ["0", "OK", "OK"]);
        let reads =
            ["GET a:string", "HGETALL a:hash", "LRANGE a:list 0 9", "SMEMBERS a:set", "ZSCORE a:zset v"];
        assert_eq!(reads.map(|read| stage.ask(read)), ["v", "f v", "v", "v", "1.5"]);
        assert!((80_000..=86_400).contains(&stage.ask("TTL a:zset").parse().expect("a number")));

        let page = stage.page("/keys?database=3&prefix=a:&key=a:list");
        assert_eq!(between(&page, "class=\"badge of-", "\""), ["hash", "list", "set", "string", "zset"]);
        // The selector counts the keys of the serving node's shard.
        let counted = text(&stage.node.owner().send("GET", "/keys?database=3", &[PAGE], b""));
        let shard = if stage.node.layout == Layout::Shards { " in shard 0" } else { "" };
        for option in [format!("selected>db 3 · 5 keys{shard}<"), format!(">db 0 · 1 key{shard}<")] {
            assert!(counted.contains(&option), "{counted}");
        }
        assert!(page.contains("-n 3 LRANGE a:list 0 24"), "{page}");
        let links = [between(&page, "=\"/keys?", "\""), between(&page, "=\"/keys/", "\"")].concat();
        assert!(links.len() > 10 && links.iter().all(|link| link.contains("database=3")), "{links:?}");
        let curl = between(&stage.page("/keys?database=3&key=a:string"), "/v1/kv/", "&#39;").remove(0);
        assert_eq!(stage.node.get(&format!("/v1/kv/{curl}")).body, b"v");

        assert!(stage.page("/keys/clear?database=3&prefix=a:").contains("Delete 5 keys"));
        stage.post("/keys/clear?database=3&prefix=a:", "");
        assert_eq!([stage.ask("DBSIZE"), stage.ask("SELECT 0"), stage.ask("DBSIZE")], ["0", "OK", "1"]);
        assert_eq!(stage.node.send("GET", "/keys?database=16", &[PAGE], b"").status, 400);
    }
}

/// Goal: an edited field keeps its TTL.
#[test]
fn a_field_keeps_its_ttl() {
    let mut stage = Stage::new(Layout::Single.start(&[]));
    stage.ask("HSETEX k EXAT 4000000000 FIELDS 1 f old");
    stage.press(&stage.open("k", 0), "save", "value=new");
    assert_eq!([stage.ask("HGET k f"), stage.ask("HEXPIRETIME k FIELDS 1 f")], ["new", "4000000000"]);
}

/// Goal: the pages show each element once and lead back, whether the collection is packed or not.
#[test]
fn pages_show_every_element_once() {
    for node in layouts(&[]) {
        let mut stage = Stage::new(node);
        for (length, width) in [(60, 2), (130, 100)] {
            let all: Vec<String> = (0..length).map(|n| format!("{n:0width$}")).collect();
            for (add, before) in [("RPUSH", ""), ("SADD", ""), ("ZADD", "7 "), ("HSET", "")] {
                let after = if add == "HSET" { " v" } else { "" };
                let elements: Vec<String> = all.iter().map(|name| format!("{before}{name}{after}")).collect();
                stage.ask("DEL k");
                stage.ask(&format!("{add} k {}", elements.join(" ")));
                let mut pages = vec![stage.page("/keys?key=k")];
                while let Some(next) = pager(&pages[pages.len() - 1], "next") {
                    let page = stage.page(&next);
                    let back = stage.page(&pager(&page, "previous").expect("a link back"));
                    assert_eq!(names(&back), names(&pages[pages.len() - 1]));
                    pages.push(page);
                }
                assert_eq!(pages.len(), all.len().div_ceil(25), "{add}");
                let mut shown: Vec<String> = pages.iter().flat_map(|page| names(page)).collect();
                if let Some(last) = pager(&pages[0], "last") {
                    assert_eq!(names(&stage.page(&last)), names(&pages[pages.len() - 1]));
                    assert_eq!(
                        names(&stage.page("/keys?key=k&at=18446744073709551615")),
                        names(&stage.page(&last))
                    );
                } else {
                    shown.sort();
                }
                assert_eq!(shown, all, "{add}");
            }
        }
    }
}

/// Goal: each type's elements are added, edited and removed, and a rejected form changes nothing.
#[test]
fn elements_are_added_edited_and_removed() {
    for node in layouts(&[("store.max_value_bytes", "1KiB")]) {
        let mut stage = Stage::new(node);
        let long = format!("value={}", "x".repeat(2_000));
        let types = [
            ("HSET k a 1 b 2", "HGETALL k", ["a 1 b 2 c new", "a changed b 2 c new", "a changed c new"]),
            ("RPUSH k a a", "LRANGE k 0 -1", ["a a new", "changed a new", "changed new"]),
            ("SADD k a d", "SORT k ALPHA", ["a d new", "changed d new", "changed new"]),
            (
                "ZADD k 1 a 2 b",
                "ZRANGE k 0 -1 WITHSCORES",
                ["a 1 b 2 new 3", "changed 0.5 b 2 new 3", "changed 0.5 new 3"],
            ),
        ];
        for (create, read, [added, edited, removed]) in types {
            for line in ["DEL k", create, "EXPIRE k 9000"] {
                stage.ask(line);
            }
            let form = stage.page("/keys?key=k&add=1");
            assert_eq!(stage.press(&form, "save", "field=c&score=3&value=new").status, 303);
            if !create.starts_with("RPUSH") {
                assert_eq!(stage.press(&form, "save", "field=c&score=4&value=new").status, 409, "{create}");
            }
            assert_eq!(stage.press(&stage.open("k", 0), "save", &format!("score=1&{long}")).status, 413);
            assert_eq!(stage.ask(read), added);
            assert_eq!(stage.press(&stage.open("k", 0), "save", "score=0.5&value=changed").status, 303);
            assert_eq!(stage.ask(read), edited);
            assert_eq!(stage.press(&stage.open("k", 1), "remove", "").status, 303);
            assert_eq!(stage.ask(read), removed);
            assert_ne!(stage.ask("TTL k"), "-1");
        }
        for (typed, status) in [("score=high&value=other", 400), ("score=1&value=new", 409)] {
            assert_eq!(stage.press(&stage.open("k", 0), "save", typed).status, status);
        }
        assert_eq!(stage.ask("ZRANGE k 0 -1 WITHSCORES"), "changed 0.5 new 3");

        stage.post("/keys/collection/expire?key=k", "type=zset&persist=1");
        assert_eq!(stage.ask("TTL k"), "-1");
        stage.post("/keys/collection/expire?key=k", "type=zset&ttl=1&unit=days");
        assert!((80_000..=86_400).contains(&stage.ask("TTL k").parse().expect("a number")));
        assert!(text(&stage.post("/keys/collection/delete?key=k", "type=zset")).contains("Are you sure?"));
        let foreign = [FORM, ("Origin", "https://other.example")];
        assert_eq!(
            stage.node.send("POST", "/keys/collection/delete?key=k", &foreign, b"type=zset&sure=1").status,
            403
        );
        assert_eq!(stage.ask("EXISTS k"), "1");
        stage.post("/keys/collection/delete?key=k", "type=zset&sure=1");
        assert_eq!(stage.ask("EXISTS k"), "0");
    }
}

/// Goal: a form never hits an element that it did not show, and typed text survives the conflict.
#[test]
fn a_change_by_another_client_is_a_conflict() {
    for node in layouts(&[]) {
        let mut stage = Stage::new(node);
        stage.ask("RPUSH q a a b");
        let form = stage.open("q", 1);
        // The same text is at the index afterwards, but it is another element.
        stage.ask("LPUSH q z");
        assert_eq!(stage.press(&form, "remove", "").status, 412);
        let conflict = stage.press(&form, "save", "value=mine");
        assert!(conflict.status == 412 && text(&conflict).contains("mine</textarea>"));
        assert_eq!(stage.ask("LRANGE q 0 -1"), "z a a b");
        assert_eq!(stage.press(&text(&conflict), "save", "value=mine").status, 303);
        assert_eq!(stage.ask("LRANGE q 0 -1"), "z mine a b");

        stage.ask("HSET h a 1 b 2");
        let (a, b) = (stage.open("h", 0), stage.open("h", 1));
        stage.ask("HSET h b theirs");
        assert_eq!(stage.press(&a, "save", "value=mine").status, 303, "another field is no conflict");
        assert_eq!(
            [stage.press(&b, "save", "value=mine").status, stage.press(&b, "remove", "").status],
            [412; 2]
        );
        assert_eq!(stage.ask("HGETALL h"), "a mine b theirs");
        for (removal, left) in [("HDEL h b", "1"), ("DEL h", "0")] {
            stage.ask(removal);
            let gone = stage.press(&b, "save", "value=mine");
            assert!(gone.status == 412 && text(&gone).contains("mine</textarea>"), "{}", text(&gone));
            assert_eq!(stage.ask("HLEN h"), left);
        }
    }
}

/// Goal: binary and long elements keep their bytes, markup stays text, and the page stays small.
#[test]
fn any_bytes_are_safe() {
    for node in layouts(&[("store.max_value_bytes", "8MiB")]) {
        let mut stage = Stage::new(node);
        let (name, value): (&[u8], &[u8]) = (b"\xff\r\n\0 &", b"\x80\n\r\n");
        stage.ask_bytes(&[b"HSET", b"h", name, value]);
        let form = stage.open("h", 0);
        assert!(form.contains("80 0a 0d 0a</textarea>"), "{form}");
        assert_eq!(stage.press(&form, "save", "value=80+0a+0d+0a+00").status, 303);
        assert_eq!(
            stage.ask_bytes(&[b"HGETALL", b"h"]),
            b"*2\r\n$6\r\n\xff\r\n\0 &\r\n$5\r\n\x80\n\r\n\0\r\n"
        );

        let markup = b"</textarea><script>alert(1)</script>";
        stage.ask_bytes(&[b"HSET", b"m", markup, markup]);
        for page in [stage.page("/keys?key=m"), stage.open("m", 0)] {
            assert!(page.contains("alert(1)") && !page.contains("<script>"), "{page}");
        }

        // The members differ only in their last byte.
        let member = |last: u8| [vec![b'x'; 2 << 20], vec![last]].concat();
        stage.ask_bytes(&[b"ZADD", b"z", b"1", &member(1), b"2", &member(2), b"3", b""]);
        let sizes = [stage.page("/keys?key=z").len(), stage.open("z", 1).len()];
        assert!(sizes.iter().all(|size| *size < 20_000), "{sizes:?}");
        let stale = stage.open("z", 0);
        assert_eq!(stage.press(&stage.open("z", 1), "save", "score=-1e300").status, 303);
        assert_eq!(stage.press(&stale, "remove", "").status, 412, "another member has that rank now");
        assert_eq!(stage.press(&stage.open("z", 2), "remove", "").status, 303);
        assert_eq!(stage.ask_bytes(&[b"ZRANK", b"z", &member(2)]), b":0\r\n");
        assert_eq!(stage.ask("ZCARD z"), "2");
    }
}

/// Goal: the pages of a stream show its entries and groups, and none of the elements that encode those.
#[test]
fn a_stream_is_paged_by_id() {
    for node in layouts(&[]) {
        let mut stage = Stage::new(node);
        stage.ask("XGROUP CREATE s workers 0 MKSTREAM");
        assert!(stage.page("/keys?key=s").contains("<b>0 entries</b>"));
        (1..=30).for_each(|n| drop(stage.ask(&format!("XADD s {n} job <{n}>"))));
        stage.ask("XREADGROUP GROUP workers a COUNT 4 STREAMS s >");
        let ids = |page: &str| between(page, "<th scope=\"row\" class=\"mono\">", "<");
        let first = stage.page("/keys?key=s&index=0");
        assert_eq!(ids(&first), (1..=25).map(|n| format!("{n}-0")).collect::<Vec<_>>());
        assert!(first.contains("<b>30 entries</b>") && first.contains("job</span> &#60;7&#62;"));
        assert_eq!(
            between(&between(&first, "class=\"groups\"", "</table>")[0], "<td class=\"num\">", "<"),
            ["1", "4", "26"]
        );
        let last = stage.page(&pager(&first, "next").expect("a second page"));
        assert_eq!((ids(&last).len(), pager(&last, "next")), (5, None));
        stage.post("/keys/collection/delete?key=s", "type=stream&sure=1");
        assert_eq!(stage.ask("EXISTS s"), "0");
    }
}
