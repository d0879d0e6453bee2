//! A node serves one generation, so only code that reads stored data may name a level below the floor.

use crate::project::{Project, Violation};

/// The codecs, the store and the table of levels. The compiler keeps `Feature` inside the store.
const READERS: [&str; 4] =
    ["src/model/codec/", "src/model/level.rs", "src/storage/snapshot/", "src/engine/store/"];

/// Views evaluate commands, which they do only from the floor on.
const VIEWS: &str = "src/engine/store/view/";

pub(crate) fn check(project: &Project) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (file, source) in project.crate_sources() {
        let is_reader = READERS.iter().any(|place| file.starts_with(place)) && !file.starts_with(VIEWS);
        if is_reader || project.is_test_file(file) {
            continue;
        }
        let names = [
            "FIRST",
            "VOTERS",
            "ACCOUNTS",
            "TYPES",
            "TAGS",
            "CLASSES",
            "CEILING",
            "LONG_VALUES",
            "LONG_KEYS",
        ];
        for pattern in names.map(|name| vec!["Level", "::", name]).into_iter().chain([vec!["Feature", "::"]])
        {
            for at in source.find(&pattern).filter(|at| !source.is_test(*at)) {
                violations.push(Violation::new(
                    file,
                    source.tokens[at].line,
                    "a level below the floor".to_owned(),
                ));
            }
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_level_is_found_outside_the_readers() {
        let (old, floor) = ("const A: Level = Level::TAGS;", "const A: Level = Level::FLOOR;");
        let files = [
            ("src/a.rs", old),
            ("src/b.rs", floor),
            ("src/engine/store/a.rs", old),
            ("src/engine/store/view/a.rs", old),
        ];
        let found: Vec<_> = check(&Project::planted(&files)).into_iter().map(|found| found.file).collect();
        assert_eq!(found, ["src/a.rs", "src/engine/store/view/a.rs"]);
    }
}
