//! Encodings that no current server writes, and damaged input.

use proptest::prelude::*;

use super::payload::{self, Invalid, seal};
use super::{Dialect, Item, Writer, read};
use crate::engine::store::{Collection, Entry, Value};
use crate::model::{Database, Elements, Kind, Section, StreamHeader, StreamId};

const ZIPLIST_HEADER: &[u8] = &[0; 10];

fn decode(body: &[&[u8]]) -> Result<String, Invalid> {
    let Value::Collection(collection) = payload::decode(&seal(body.concat(), 9))? else { panic!("a string") };
    let mut elements = Vec::from_iter(collection.iter().map(|(name, value)| match collection.kind() {
        Kind::SortedSet => format!("{}={}", name.escape_ascii(), collection.score(name).unwrap()),
        Kind::Hash => format!("{}={}", name.escape_ascii(), value.escape_ascii()),
        _ => name.escape_ascii().to_string(),
    }));
    if collection.kind() == Kind::Hash {
        elements.sort();
    }
    Ok(elements.join(" "))
}

fn samples() -> Vec<Value> {
    let id = StreamId::new(5, 1);
    let header = StreamHeader { last_id: id, max_deleted_id: StreamId::MIN, entries_added: 1 }.encode();
    let fields = Elements::from_pairs([("f", "v")]).as_bytes().to_vec();
    let stream = [(Section::header().start().to_vec(), header), (Section::entries().with_id(id), fields)];
    let all = [
        (Kind::Stream, Elements::from_pairs(stream)),
        (Kind::Hash, Elements::from_pairs([("a", "1"), ("b", "")])),
        (Kind::List, Elements::from_names(["a", "b"])),
    ];
    Vec::from_iter(all.map(|(kind, elements)| {
        let mut collection = Collection::new(kind);
        collection.append(elements);
        Value::Collection(collection)
    }))
}

/// Goal: the ziplists of Redis 5 and 6, zipmaps and scores as text decode.
#[test]
fn old_encodings_decode() {
    let words =
        b"\x00\x01a\x03\xF3\x02\xFE\xFB\x03\xC0\x2C\x01\x04\xF0\x00\x00\x80\xFE\x05\0\0\0\x40\x01z\xFF";
    let length = [(ZIPLIST_HEADER.len() + words.len()) as u8];
    assert_eq!(decode(&[b"\x0E\x01", &length, ZIPLIST_HEADER, words]).unwrap(), "a 2 -5 300 -8388608 z");
    assert_eq!(decode(&[b"\x0D", &length, ZIPLIST_HEADER, words]).unwrap(), "-5=300 -8388608=z a=2");
    assert_eq!(decode(&[b"\x0C", &length, ZIPLIST_HEADER, words]), Err(Invalid::Format));
    assert_eq!(decode(&[b"\x09\x08\x01\x01a\x01\x01bx\xFF"]).unwrap(), "a=b");
    assert_eq!(decode(&[b"\x03\x02\x01a\x031.5\x01b\xFF"]).unwrap(), "b=-inf a=1.5");
}

/// Goal: a module's value is skipped with its name, and the next key is read.
#[test]
fn a_module_value_is_skipped() {
    let file = b"REDIS0009\x07\x01m\x81\x45\xE2\x52\x38\xDF\x91\x2C\x03\x02\x01\x05\x02{}\x00\x00\x01k\x01v\xFF\0\0\0\0\0\0\0\0";
    let mut seen = Vec::new();
    let mut visit = |item: Item<'_>| {
        match item {
            Item::Skipped(_, reason) => seen.push(reason),
            Item::String(head, _) => seen.push(head.key.escape_ascii().to_string()),
            _ => {}
        }
        Ok(())
    };
    read(&mut &file[..], &mut visit).unwrap();
    assert_eq!(seen, ["Kvorum does not support the module type \"ReJSON-RL\"", "k"]);
}

/// Goal: a library with a valid checksum and wrong contents gets an error, whatever length it claims.
#[test]
fn malformed_libraries_are_rejected() {
    let decode = |entries: &[u8]| payload::decode_libraries(&seal(entries.to_vec(), 10));
    assert_eq!(decode(b"\xf5\xc3\x04\x05\x00a\x40\x00"), Ok(vec![b"aaaaa".to_vec()]));
    for entries in [
        &b"\xf5"[..],
        b"\xf5\x05abc",
        b"\xf5\x81\xff\xff\xff\xff\xff\xff\xff\xff",
        b"\xf5\xc3\x04\x04\x00a\x40\x00",
        b"\xf5\xc3\x04\x06\x00a\x40\x00",
        b"\xf5\xc3\x04\x05\x00a\x40\x01",
    ] {
        assert_eq!(decode(entries), Err(Invalid::Format), "{entries:?}");
    }
    assert_eq!(decode(b"\xf5\xc3\x00\x81\xff\xff\xff\xff\xff\xff\xff\xff"), Err(Invalid::TooLarge));
}

fn pieces(values: impl IntoIterator<Item = Value>) -> Vec<Vec<u8>> {
    let (sender, pieces) = std::sync::mpsc::channel();
    let mut write = |piece: &[u8]| sender.send(piece.to_vec());
    let mut writer = Writer::new(Dialect::Common, Default::default(), &mut write);
    for value in values {
        writer.entry(Database::DEFAULT, b"key", &Entry { value, deadline: None }).unwrap();
    }
    writer.finish().unwrap();
    pieces.try_iter().collect()
}

/// Goal: the writer never holds a whole collection.
#[test]
fn a_large_collection_leaves_in_pieces() {
    let mut bytes = Vec::new();
    (0..4_000).for_each(|_| crate::model::encode_element(&mut bytes, &[&[7; 1_000]], b""));
    let mut list = crate::engine::store::Collection::new(crate::model::Kind::List);
    list.append(crate::model::Elements::decode(bytes.into()).unwrap());
    let pieces = pieces([Value::Collection(list)]);
    assert!(pieces.iter().all(|piece| piece.len() < 300_000));
    assert!(read(&mut &pieces.concat()[..], &mut |_| Ok(())).unwrap() > 4_000_000);
}

/// Goal: every truncation and every flipped bit of a file is an error with an offset.
#[test]
fn damage_is_found() {
    let file = pieces(samples()).concat();
    let check = |bytes: &[u8]| read(&mut &bytes[..], &mut |_| Ok(())).map_err(|error| error.to_string());
    assert_eq!(check(&file), Ok(file.len() as u64));
    for at in 0..file.len() {
        assert!(check(&file[..at]).unwrap_err().contains("at offset"));
        // A lower version in the header has no checksum.
        for bit in (0..8).filter(|_| at >= 9) {
            let mut flipped = file.clone();
            flipped[at] ^= 1 << bit;
            assert!(check(&flipped).unwrap_err().contains("at offset"));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(5_000))]

    /// Goal: a changed payload with a valid checksum causes no panic, and a value that decodes can be dumped again.
    #[test]
    fn changed_payloads_are_safe(
        sample in 0..3_usize,
        code in prop::option::of(0..34_u8),
        changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 0..4),
    ) {
        let mut body = payload::encode(&samples()[sample]);
        body.truncate(body.len() - 10);
        body[0] = code.unwrap_or(body[0]);
        for (at, byte) in changes {
            *at.get_mut(&mut body) = byte;
        }
        if let Ok(value) = payload::decode(&seal(body, 80)) {
            prop_assert!(payload::decode(&payload::encode(&value)).is_ok());
        }
    }
}
