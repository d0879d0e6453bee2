//! The dashboard's console and live view, as a browser without scripts uses them.

use std::time::Instant;

use super::events::Events;
use super::http::{Connection, Response};
use super::{Node, PATIENCE};

/// The headers of a form.
const FORM: [(&str, &str); 2] =
    [("Accept", "text/html"), ("Content-Type", "application/x-www-form-urlencoded")];

/// The text of some HTML.
pub fn without_tags(html: &str) -> String {
    let text: String =
        html.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text)).collect();
    let entities =
        [("&#34;", "\""), ("&#39;", "'"), ("&#60;", "<"), ("&#62;", ">"), ("&gt;", ">"), ("&#38;", "&")];
    entities.iter().fold(text, |text, (entity, letter)| text.replace(entity, letter))
}

/// Sends a line to the console. `fields` are further fields of the form.
pub fn submit(node: &Node, headers: &[(&str, &str)], line: &str, fields: &str) -> Response {
    node.send("POST", "/console", &[&FORM, headers].concat(), form(line, fields).as_bytes())
}

/// Sends a line to the console, without reading the response.
pub fn begin(connection: &mut Connection, line: &str) {
    connection.request("POST", "/console", &FORM, form(line, "").as_bytes()).expect("the connection is open");
}

fn form(line: &str, fields: &str) -> String {
    let line: String = line.bytes().map(|byte| format!("%{byte:02x}")).collect();
    format!("command={line}&{fields}")
}

/// The reply on a page of the console, or the question in its place.
#[track_caller]
pub fn reply(page: &Response) -> String {
    let html = String::from_utf8_lossy(&page.body);
    assert_eq!(page.status, 200, "{html}");
    let between = |start: &str, end: &str| Some(without_tags(html.split_once(start)?.1.split_once(end)?.0));
    between("<pre", "</pre>").or_else(|| between("role=\"alert\"", "</b>")).expect("a reply or a question")
}

/// The stream of a live view.
pub struct LiveView {
    events: Events,
    /// Where another stream would resume.
    pub position: String,
}

impl LiveView {
    /// Returns once the node listens.
    pub fn open(node: &Node, query: &str, headers: &[(&str, &str)]) -> LiveView {
        let events =
            Events::open(node.address(), &format!("/events/stream?{query}"), headers).expect("a stream");
        let mut view = LiveView { events, position: String::new() };
        let started = Instant::now();
        while view.batch().is_none() {
            assert!(started.elapsed() < PATIENCE, "the node does not listen");
        }
        view
    }

    /// The text of the rows up to the batch that has `last`, oldest first and without their times.
    #[track_caller]
    pub fn until(&mut self, last: &str) -> Vec<String> {
        let (mut rows, started) = (Vec::<String>::new(), Instant::now());
        while !rows.iter().any(|row| row.contains(last)) {
            assert!(started.elapsed() < PATIENCE, "no {last} in {rows:?}");
            rows.extend(self.batch().unwrap_or_default());
        }
        rows
    }

    /// Reads to the end of the stream, and returns everything that it has sent.
    pub fn rest(mut self) -> String {
        let started = Instant::now();
        let events =
            std::iter::from_fn(|| self.events.next()).inspect(|_| assert!(started.elapsed() < PATIENCE));
        events.map(|event| event.data.to_string()).collect()
    }

    /// `None` while the node does not listen.
    fn batch(&mut self) -> Option<Vec<String>> {
        let data = self.events.next().expect("the stream goes on").data;
        data["position"].as_str().unwrap_or_default().clone_into(&mut self.position);
        let text = |row: &str| {
            let row = without_tags(row.split_once("</time>").map_or(row, |(_, rest)| rest));
            row.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let rows =
            data["rows"].as_str().expect("rows").rsplit("</tr>").map(text).filter(|row| !row.is_empty());
        Some(rows.collect::<Vec<_>>()).filter(|rows| data["isOpen"] == true || !rows.is_empty())
    }
}
