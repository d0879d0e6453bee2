//! Swagger UI: a small page, and its scripts and styles, all from this server.
//!
//! The address of the files changes with their content, so browsers may keep them for good. No stored value can become
//! a script of the page: values have no script's media type, and every response forbids sniffing.

use bytes::Bytes;
use poem::Response;
use poem::http::{HeaderValue, header};
use poem_openapi::OpenApiService;
use sha2::{Digest, Sha256};

use super::document::document;

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";

/// The page and its files.
pub(crate) struct Page {
    html: Bytes,
    /// A hash of the files.
    folder: String,
    files: [File; 3],
}

struct File {
    name: &'static str,
    media_type: &'static str,
    content: Bytes,
}

impl Page {
    pub(crate) fn new() -> Page {
        // poem-openapi has Swagger UI only as a part of its own page.
        let bundled = OpenApiService::new((), "", "").swagger_ui_html();
        let part = |element| content(&bundled, element).expect("the page of poem-openapi has it");
        let file = |name, media_type, content: String| File { name, media_type, content: content.into() };
        let files = [
            file("style.css", STYLE, format!("{}\n{}", part("style"), include_str!("style.css"))),
            file("swagger-ui.js", SCRIPT, part("script").replacen("Filter by tag", "Filter operations", 1)),
            file("start.js", SCRIPT, format!("const spec = {};\n{}", document(), include_str!("start.js"))),
        ];
        let hash = files.iter().fold(Sha256::new(), |hash, file| hash.chain_update(&file.content));
        let folder = hex::encode(&hash.finalize()[..8]);
        Page { html: include_str!("page.html").replace("{folder}", &folder).into(), folder, files }
    }

    pub(crate) fn response(&self) -> Response {
        Response::builder()
            .header(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"))
            .header(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY))
            .header(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"))
            .body(self.html.clone())
    }

    /// The file at `FOLDER/NAME`. The page of another version gets this version's file, which its browser does not keep.
    pub(crate) fn file(&self, path: &str) -> Option<Response> {
        let (folder, name) = path.split_once('/')?;
        let file = self.files.iter().find(|file| file.name == name)?;
        let caching = if folder == self.folder { "public, max-age=31536000, immutable" } else { "no-store" };
        let response = Response::builder()
            .header(header::CONTENT_TYPE, HeaderValue::from_static(file.media_type))
            .header(header::CACHE_CONTROL, HeaderValue::from_static(caching));
        Some(response.body(file.content.clone()))
    }
}

/// The content of the first `element`.
fn content<'a>(html: &'a str, element: &str) -> Option<&'a str> {
    let (_, rest) = html.split_once(&format!("<{element}"))?.1.split_once('>')?;
    Some(rest.split_once(&format!("</{element}"))?.0)
}
