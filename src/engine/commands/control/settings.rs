//! The values of cluster settings in the syntax of CONFIG SET.

use crate::engine::commands::integer;
use crate::model::{Notifications, Policy, Prefixes, Setting, SettingType, SettingValue};

const NO_SIZE: &str = "argument must be a memory value";

const NO_POLICY: &str = "argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction";

const NO_CLASS: &str = "Invalid event class character. Use 'Ag$lshzxeKEtdn'.";

/// Reads a value. The error is the reason as Redis words it.
pub(crate) fn parse_setting(setting: &Setting, word: &[u8]) -> Result<SettingValue, String> {
    let is = |text: &str| word.eq_ignore_ascii_case(text.as_bytes());
    Ok(match setting.kind {
        SettingType::Size => {
            SettingValue::Number(parse_size(&String::from_utf8_lossy(word)).ok_or(NO_SIZE)?.into())
        }
        SettingType::Integer if is("default") && setting.is_in_registry() => SettingValue::Unset,
        SettingType::Integer => {
            let number = integer(word).ok_or("argument couldn't be parsed into an integer")?.into();
            let range = &setting.range;
            if !range.contains(&number) {
                return Err(format!(
                    "argument must be between {} and {} inclusive",
                    range.start(),
                    range.end()
                ));
            }
            SettingValue::Number(number)
        }
        SettingType::Policy => SettingValue::Policy(
            Policy::ALL.into_iter().find(|known| is(known.redis_name())).ok_or(NO_POLICY)?,
        ),
        SettingType::Events => SettingValue::Events(Notifications::parse(word).ok_or(NO_CLASS)?),
        SettingType::Prefixes => SettingValue::Prefixes(Prefixes::parse(word)?),
        SettingType::Switch if is("yes") || is("no") => SettingValue::Switch(is("yes")),
        SettingType::Switch => return Err("argument must be 'yes' or 'no'".to_owned()),
    })
}

/// A size as redis.conf has it: `100`, `1k`, `1kb`, `5mb`, `2gb`.
pub(crate) fn parse_size(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let digits = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let unit = match text.get(digits.len()..)? {
        "" | "b" => 1,
        "k" => 1_000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_in_redis_conf() {
        let cases = [("100", Some(100)), ("1k", Some(1_000)), ("1KB", Some(1_024)), ("2gb", Some(2 << 30))];
        for (text, wanted) in cases.into_iter().chain([("", None), ("x", None), ("1tb", None), ("-1", None)])
        {
            assert_eq!(parse_size(text), wanted, "{text}");
        }
    }
}
