//! Blocks of accounts. They stand before all blocks of records: users first, then sessions and tokens.
//!
//! ```text
//! varint  length of the record
//! bytes   record, as `model::codec` encodes accounts
//! ```

use bytes::Bytes;

use super::block::BLOCK_BYTES;
use super::wire::{Cursor, MAX_VARINT_BYTES, put_varint};
use crate::model::codec::{AccountRecord, decode_account, encode_account};

/// Packs records into blocks, and passes the number of records and the content of each to `write`.
pub(super) fn pack<E>(
    records: impl Iterator<Item = AccountRecord>,
    mut write: impl FnMut(u32, &[u8]) -> Result<(), E>,
) -> Result<(), E> {
    let (mut content, mut count) = (Vec::new(), 0);
    for record in records {
        let record = encode_account(&record);
        if count > 0 && content.len() + record.len() + MAX_VARINT_BYTES > BLOCK_BYTES {
            write(count, &content)?;
            content.clear();
            count = 0;
        }
        put_varint(&mut content, record.len() as u64);
        content.extend(record);
        count += 1;
    }
    if count > 0 { write(count, &content) } else { Ok(()) }
}

/// Decodes the `count` records in the content of a block.
pub(super) fn unpack(count: u32, content: &[u8]) -> Result<Vec<AccountRecord>, &'static str> {
    let mut cursor = Cursor::new(content);
    let mut records = Vec::new();
    while !cursor.is_empty() {
        let length = cursor.varint().and_then(|length| usize::try_from(length).ok());
        let record = length.and_then(|length| cursor.take(length)).ok_or("an account is truncated")?;
        let record = decode_account(&Bytes::copy_from_slice(record));
        records.push(record.map_err(|_| "an account of the block does not decode")?);
    }
    if records.len() == count as usize {
        Ok(records)
    } else {
        Err("the block has the wrong number of accounts")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::model::{Permissions, Timestamp, User, UserId, UserName};

    fn user(id: u64) -> AccountRecord {
        let name = UserName::new(&format!("user-{id}")).expect("a name");
        let permissions = Permissions::ALL;
        let created_at = Timestamp(id);
        AccountRecord::User(Arc::new(User {
            id: UserId(id),
            name,
            permissions,
            password: None,
            epoch: 3,
            created_at,
        }))
    }

    /// Goal: accounts keep their order, whatever number of blocks they take, and a broken block gives none.
    #[test]
    fn accounts_come_back_from_their_blocks() {
        let mut blocks = Vec::new();
        pack((1..5_000).map(user), |count, content| {
            assert!(content.len() <= BLOCK_BYTES);
            blocks.push((count, content.to_vec()));
            Ok::<(), ()>(())
        })
        .expect("nothing fails");
        assert!(blocks.len() > 1);
        let back = blocks.iter().flat_map(|(count, content)| unpack(*count, content).expect("own encoding"));
        assert!(back.eq((1..5_000).map(user)));
        let (count, content) = &blocks[0];
        assert!(unpack(count + 1, content).is_err() && unpack(*count, &content[1..]).is_err());
        assert!(unpack(*count, &content[..content.len() - 1]).is_err());
    }
}
