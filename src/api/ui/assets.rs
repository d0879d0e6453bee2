//! The styles, scripts and icon, built into the program. Their address changes with their content, so browsers may keep
//! them for good.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

use poem::Response;
use poem::http::{HeaderValue, header};

/// The path of all files.
pub(super) const ROOT: &str = "/assets/";

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Name, media type and content of each file.
const FILES: &[(&str, &str, &str)] = &[
    ("style.css", "text/css; charset=utf-8", include_str!("assets/style.css")),
    ("icon.svg", "image/svg+xml", include_str!("assets/icon.svg")),
    ("main.js", SCRIPT, include_str!("assets/main.js")),
    ("plain.css", "text/css; charset=utf-8", include_str!("assets/plain.css")),
    ("analysis.css", "text/css; charset=utf-8", include_str!("assets/analysis.css")),
    ("analysis.js", SCRIPT, include_str!("assets/analysis.js")),
    ("charts.js", SCRIPT, include_str!("assets/charts.js")),
    ("console.js", SCRIPT, include_str!("assets/console.js")),
    ("copy.js", SCRIPT, include_str!("assets/copy.js")),
    ("editor.js", SCRIPT, include_str!("assets/editor.js")),
    ("events.js", SCRIPT, include_str!("assets/events.js")),
    ("highlight.js", SCRIPT, include_str!("assets/highlight.js")),
    ("hints.js", SCRIPT, include_str!("assets/hints.js")),
    ("keys.js", SCRIPT, include_str!("assets/keys.js")),
    ("live.js", SCRIPT, include_str!("assets/live.js")),
    ("say.js", SCRIPT, include_str!("assets/say.js")),
    ("swap.js", SCRIPT, include_str!("assets/swap.js")),
    ("theme.js", SCRIPT, include_str!("assets/theme.js")),
    ("times.js", SCRIPT, include_str!("assets/times.js")),
];

/// The folder of this version. Scripts import one another by relative names, so all change their address together.
static FOLDER: LazyLock<String> = LazyLock::new(|| {
    let mut hasher = DefaultHasher::new();
    FILES.hash(&mut hasher);
    format!("{ROOT}{:016x}/", hasher.finish())
});

/// The address of the file with this name.
pub(super) fn address(name: &str) -> String {
    format!("{}{name}", *FOLDER)
}

/// Finds the file at a path. A page that a node of another version has served gets this version's files, and its
/// browser does not keep them.
pub(super) fn find(path: &str) -> Option<Response> {
    let (_, name) = path.strip_prefix(ROOT)?.split_once('/')?;
    let (_, media_type, content) = FILES.iter().find(|(known, _, _)| *known == name)?;
    let kept =
        if path.starts_with(FOLDER.as_str()) { "public, max-age=31536000, immutable" } else { "no-store" };
    let response = Response::builder()
        .header(header::CONTENT_TYPE, HeaderValue::from_static(media_type))
        .header(header::CACHE_CONTROL, HeaderValue::from_static(kept));
    Some(response.body(*content))
}
