//! Commands drawn from a number: mostly right, often nearly right.

use crate::harness::link::Words;

/// Dice (splitmix64).
pub(crate) struct Luck(pub(crate) u64);

impl Luck {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((mixed ^ (mixed >> 31)) % bound.max(1) as u64) as usize
    }

    fn of<'a>(&mut self, pool: &[&'a str]) -> &'a str {
        pool[self.below(pool.len())]
    }
}

const KEYS: &[&str] = &["a", "b", "c", "num", "{x}y", "missing"];
const VALUES: &[&str] = &[
    "",
    "0",
    "1",
    "-5",
    "10",
    "007",
    "3.14",
    "5.0e3",
    "hello",
    "a b\r\nc",
    "9223372036854775807",
    "ohmytext",
    "mynewtext",
    "-9223372036854775808",
    "0.1",
    "a longer value that is no number, and of more than forty-four bytes",
];
const NUMBERS: &[&str] = &[
    "0",
    "1",
    "2",
    "-1",
    "-3",
    "5",
    "100",
    "01",
    "+1",
    " 1",
    "1.5",
    "x",
    "",
    "9223372036854775807",
    "-9223372036854775808",
    "9223372036854775808",
];
const FRACTIONS: &[&str] =
    &["0.1", "-0.1", "1", "3.0e3", "1e-5", "x", "", "inf", "nan", "10.50", "1e20", " 1", "-2.25"];
/// Seconds and milliseconds: far away, at once, or no time at all.
const TIMES: &[&str] = &["1000000", "5000000", "3000000", "0", "-1", "x", "9223372036854775807"];
/// Points in time: far away, or long past.
const POINTS: &[&str] = &["33177117420", "33177117421", "33177117419", "1", "0", "-1", "x"];
const POINTS_MS: &[&str] = &["33177117420000", "33177117421000", "33177117419500", "1", "-1", "x"];
const FUTURE: &[&str] = &["33177117420", "33177117421", "0", "-1", "x"];
const FUTURE_MS: &[&str] = &["33177117420000", "33177117421500", "-1", "x"];
const PATTERNS: &[&str] = &["*", "?", "[ab]", "[^a]", "num", "\\a", "*y", "[a-c]", "x*"];

/// Draws a word for the placeholder `name` of a template.
fn word(luck: &mut Luck, name: &str) -> String {
    let pool = match name {
        "k" => KEYS,
        "v" => VALUES,
        "n" => NUMBERS,
        "f" => FRACTIONS,
        "t" => TIMES,
        "at" => POINTS,
        "atms" => POINTS_MS,
        "fut" => FUTURE,
        "futms" => FUTURE_MS,
        "p" => PATTERNS,
        _ => return name.to_owned(),
    };
    luck.of(pool).to_owned()
}

/// Commands; `$` begins a word that is drawn. Options follow the bars; up to three of them are added.
const TEMPLATES: &[&str] = &[
    "GET $k",
    "SET $k $v",
    "SET $k $v|NX|XX|GET|KEEPTTL|EX $t|PX $t|EXAT $fut|PXAT $futms|PERSIST|EX",
    "SET $k $v|NX|XX|GET|KEEPTTL|EX $t|PX $t|EXAT $fut|PXAT $futms|PERSIST|EX",
    "SETNX $k $v",
    "SETEX $k $t $v",
    "PSETEX $k $t $v",
    "GETSET $k $v",
    "GETDEL $k",
    "GETEX $k|PERSIST|EX $t|PX $t|EXAT $at|PXAT $atms|NX|GET",
    "MGET $k $k $k",
    "MSET $k $v $k $v",
    "MSET $k $v $k",
    "MSETNX $k $v $k $v",
    "APPEND $k $v",
    "STRLEN $k",
    "INCR $k",
    "DECR num",
    "INCRBY num $n",
    "DECRBY $k $n",
    "INCRBYFLOAT num $f",
    "INCRBYFLOAT $k $f",
    "GETRANGE $k $n $n",
    "SUBSTR $k $n $n",
    "SETRANGE $k $n $v",
    "SETRANGE $k 1048570 $v",
    "LCS $k $k|LEN|IDX|WITHMATCHLEN|MINMATCHLEN $n",
    "DEL $k $k",
    "UNLINK $k",
    "EXISTS $k $k $k",
    "TYPE $k",
    "TOUCH $k $k",
    "KEYS $p",
    "RENAME $k $k",
    "RENAMENX $k $k",
    "COPY $k $k|REPLACE|DB 0|DB 1|DB x|NX",
    "EXPIRE $k $t|NX|XX|GT|LT|KK",
    "PEXPIRE $k $t|NX|XX|GT|LT",
    "EXPIREAT $k $at|NX|XX|GT|LT",
    "PEXPIREAT $k $atms|NX|XX|GT|LT",
    "TTL $k",
    "PTTL $k",
    "EXPIRETIME $k",
    "PEXPIRETIME $k",
    "PERSIST $k",
    "FLUSHALL|SYNC|ASYNC|NOW",
    "PING|$v|$v",
    "ECHO $v",
    "SELECT $n",
    "UNWATCH",
    "DISCARD",
    "EXEC",
    "NOSUCH $k $v",
    "GET",
    "OBJECT NOSUCH $k",
    "CLIENT GETNAME",
    "CLIENT REPLY x",
    "CLIENT NO-EVICT x",
    "CLIENT PAUSE 1 x",
    "CLIENT PAUSE x",
    "CLIENT KILL ID $n|SKIPME x",
    "CLIENT LIST TYPE x",
    "COMMAND INFO nosuch get",
    "COMMAND GETKEYS MSET $k 1 $k 2",
    "CONFIG GET save",
    "CONFIG SET maxmemory x",
    "CONFIG SET nosuch 1",
    "SCAN x",
    "SCAN 0 COUNT 0",
    "SLOWLOG GET x",
    "WAIT x 0",
    "READONLY x",
    "AUTH x",
    "AUTH default x",
    "AUTH x y",
    "HELLO x",
    "HELLO 5",
    "HELLO 2 NOSUCH",
];

fn command(luck: &mut Luck) -> Words {
    let template = luck.of(TEMPLATES);
    let mut parts = template.split('|');
    let first = parts.next().expect("a split has a first part");
    let options: Vec<&str> = parts.collect();
    let mut chosen = vec![first];
    if !options.is_empty() {
        (0..luck.below(4)).for_each(|_| chosen.push(options[luck.below(options.len())]));
    }
    let mut words = Vec::new();
    for text in chosen.iter().flat_map(|part| part.split(' ')) {
        let text = text.strip_prefix('$').map_or_else(|| text.to_owned(), |name| word(luck, name));
        words.push(text.into_bytes());
    }
    if luck.below(50) == 0 {
        words.push(b"more".to_vec());
    }
    if luck.below(8) == 0 {
        words[0].make_ascii_lowercase();
    }
    words
}

fn words(words: &[&str]) -> Words {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

/// A sequence of commands. Some of them stand between MULTI and EXEC.
pub(crate) fn sequence(luck: &mut Luck, length: usize) -> Vec<Words> {
    let mut commands = vec![vec![b"FLUSHALL".to_vec()]];
    while commands.len() < length {
        match luck.below(12) {
            0 => {
                let end: &[u8] = if luck.below(6) == 0 { b"DISCARD" } else { b"EXEC" };
                commands.push(vec![b"MULTI".to_vec()]);
                // In a transaction KEYS shows what is there after it.
                let inner = (0..luck.below(6)).map(|_| command(luck));
                commands.extend(inner.filter(|words| !words[0].eq_ignore_ascii_case(b"KEYS")));
                commands.push(vec![end.to_vec()]);
            }
            // Of a key that is not there WATCH does not see that it came and went.
            1 => commands.extend([&["SET", "a", "1"][..], &["WATCH", "a"]].map(words)),
            _ => commands.push(command(luck)),
        }
    }
    // Nothing stays open.
    commands.extend([vec![b"RESET".to_vec()]]);
    commands
}
