//! The golden files and fixtures of released formats never change, not even with `UPDATE_GOLDEN=1`.

use std::path::Path;

use sha2::{Digest, Sha256};

#[test]
fn files_of_released_formats_are_unchanged() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let checksums =
        std::fs::read_to_string(root.join("tests/golden/released.sha256")).expect("the checksums");
    assert!(!checksums.is_empty());
    for line in checksums.lines() {
        let (expected, file) = line.split_once("  ").expect("a line of sha256sum");
        let actual = hex::encode(Sha256::digest(std::fs::read(root.join(file)).expect(file)));
        assert_eq!(actual, expected, "{file} is released: a new encoding needs a new feature level and file");
    }
}
