//! Words that mean unfinished work, and the opening of every file.

use crate::project::{Project, Violation};
use crate::tokens::without_literals;

/// Marks that neither comments nor code hold; a string may.
const MARKS: [&str; 3] = [concat!("FIX", "ME"), concat!("XX", "X"), concat!("TO", "DO")];

pub(crate) fn check(project: &Project) -> Vec<Violation> {
    let mut violations = Vec::new();
    for file in project.sources.keys() {
        let text = &project.files[file];
        let text =
            if MARKS.iter().any(|mark| text.contains(mark)) { without_literals(text) } else { String::new() };
        for (at, line) in text.lines().enumerate() {
            let mut words = line.split(|c: char| !c.is_alphanumeric());
            if let Some(mark) = words.find(|word| MARKS.contains(word)) {
                violations.push(Violation::new(
                    file,
                    at + 1,
                    format!("`{mark}`: do it now, or open an issue"),
                ));
            }
        }
    }
    violations
}

/// Every file opens with `//!`.
pub(crate) fn check_openings(project: &Project) -> Vec<Violation> {
    let sources = project.files.iter().filter(|(file, _)| file.ends_with(".rs"));
    let silent = sources.filter(|(_, text)| !text.starts_with("//! "));
    silent.map(|(file, _)| Violation::new(file, 1, "open the file with `//!` and what it is for")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<String> {
        let project = Project::planted(&[("src/lib.rs", text)]);
        check(&project).iter().map(|v| format!("{}: {}", v.line, v.what)).collect()
    }

    #[test]
    fn marks_in_comments_are_found() {
        for mark in MARKS {
            assert_eq!(found(&format!("// a\n/* {mark}: b */")).len(), 1, "{mark}");
            assert_eq!(found(&format!("/// {mark}(me)\nmod a;")).len(), 1, "{mark}");
            assert_eq!(found(&format!("// {mark}X\nconst A: &str = \"{mark}\";")).len(), 0, "{mark}");
        }
    }

    #[test]
    fn a_file_without_opening_is_found() {
        let project = Project::planted(&[("src/lib.rs", "//! Yes.\n"), ("tests/a.rs", "// no\n//! Late.")]);
        let found: Vec<_> = check_openings(&project).into_iter().map(|v| v.file).collect();
        assert_eq!(found, ["tests/a.rs"]);
    }
}
