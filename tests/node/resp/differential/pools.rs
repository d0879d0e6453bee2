//! The words that fill templates: mostly right, often nearly right.

/// A seeded random number generator (splitmix64).
pub(super) struct Luck(pub(super) u64);

impl Luck {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((mixed ^ (mixed >> 31)) % bound.max(1) as u64) as usize
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn of<T: Copy>(&mut self, pool: &[T]) -> T {
        pool[self.below(pool.len())]
    }
}

const ANY_KEY: &str = "a,b,c,num,{x}y,missing,dst,h1,h2,l1,l2,s1,s2,z1,z2,x1";
const VALUES: &str = ",0,1,-5,10,007,3.14,5.0e3,hello,a b\r\nc,9223372036854775807,ohmytext,mynewtext,\
    -9223372036854775808,0.1,a longer value that is no number and has more than forty-four bytes";
const NUMBERS: &str =
    "0,1,2,-1,-3,5,100,01,+1, 1,1.5,x,,9223372036854775807,-9223372036854775808,9223372036854775808";
const ODD_MEMBERS: &str = ",-1,007,1.5,a b\r\nc,é,M1,9223372036854775807,\
    a member that is longer than the sixty-four bytes of a packed element in Redis";
const ODD_SCORES: &str =
    "inf,-inf,+inf,nan,x,, 1,1 ,1e308,1e400,1e-7,1e17,1e21,0x10,.5,5.,-0,(1,123456789.125";
const ODD_BOUNDS: &str = "(inf,(-inf,inf,-inf,nan,x,(,,[1,((1, 1,1e400";
const ODD_IDS: &str = "0,0-0,-,+,$,>,*,,x,1-,-1,1-x,1-*,1-2-3,01,+2, 3,(,(-,(0-0,(1,18446744073709551616,\
    18446744073709551615,18446744073709551615-18446744073709551615,(18446744073709551615-18446744073709551615";
/// Without `+`, which XREAD accepts only from Redis 7.4 on.
const ODD_READ_IDS: &str = "0,0-0,-,++,$,>,*,,x,1-,-1,1-x,1-*,1-2-3,01,+2, 3,(,(-,(0-0,(1,18446744073709551616,\
    18446744073709551615,18446744073709551615-18446744073709551615,(18446744073709551615-18446744073709551615";
const ODD_NAMES: &str = "-,+,[,(,m1,,-x,+x";

/// A pool: its name, its usual words, and the words that take their place one time in eight.
const POOLS: &[(&str, &str, &str)] = &[
    ("k", ANY_KEY, ANY_KEY),
    ("d", "dst", ANY_KEY),
    ("b", "a,b,c", ANY_KEY),
    ("h", "h1,h2", ANY_KEY),
    ("l", "l1,l2", ANY_KEY),
    ("s", "s1,s2", ANY_KEY),
    ("z", "z1,z2", ANY_KEY),
    ("x", "x1,x1,x1,x2", ANY_KEY),
    ("g", "g1,g1,g2", "g3,,G1"),
    ("c", "c1,c2", "c3,,c"),
    ("id", "1,1,2,2-1,3,3-0,4,5,8,20,50", ODD_IDS),
    (
        "newid",
        "70-*,70-*,71,71-5,80-*,100-*,600,600-*",
        "0-0,0-*,1,1-*,1-2-*,-*,x,+,18446744073709551615-18446744073709551615",
    ),
    ("after", "0,0,1,2-1,4,50,$,$", ODD_READ_IDS),
    ("unread", ">,>,>,0,0,2", ODD_IDS),
    ("first", "-,-,0,2,(2,2-1,(2-1,5", ODD_IDS),
    ("final", "+,+,2,(3,(3-0,5,50", ODD_IDS),
    ("last", "$", "$"),
    ("ms", "1,2", "-1,x,1.5,9223372036854775807"),
    // Idle times are far apart, so that no reply depends on the speed of a server.
    ("idle", "0,0,3600000", "-1,x"),
    ("ago", "0,7200000", "-7200000,x,9000000000000000"),
    ("time", "1000,33177117420000", "-1,-5,x"),
    ("zs", "z1,z2,z1,z2,s1", ANY_KEY),
    ("sortable", "l1,l2,s1,s2,z1,z2", ANY_KEY),
    ("lex", "lex", "none,text,ids"),
    ("hll", "hll1,hll2,hll3", "text,ids,w_1"),
    ("ids", "ids,idset,idzset", "none,text"),
    ("ordered", "ids,idzset", "none,o_1"),
    // SORT changes the encoding of a sorted set in Redis.
    ("constant", "ids,idset,unsorted,o_1,text,w_1", "none"),
    ("by", "w_*,o_*->f", "w_*"),
    ("get", "#,w_*,o_*->f,o_*->g", "o_*,w_*->f,o_*->,text,*"),
    ("db", "0,1,2,15", "16,-1,x,4294967296"),
    ("type", "string,hash,list,set,zset,stream", "ZSET,x"),
    ("v", VALUES, VALUES),
    ("n", NUMBERS, "1,2"),
    ("i", "0,0,1,1,2,3,5,-1,-1,-2,-4,64,127,128,129,-128,-129,200,-200", NUMBERS),
    ("f", "0.1,-0.1,1,3.0e3,1e-5,10.50,1e20,-2.25", "x,,inf,nan, 1"),
    ("at", "33177117420,33177117421,33177117419,1,0,-1", "x"),
    ("atms", "33177117420000,33177117421000,33177117419500,1,-1", "x"),
    ("fut", "33177117420,33177117421", "0,-1,x"),
    ("futms", "33177117420000,33177117421500", "-1,x"),
    ("when", "NX,XX,GT,LT", "gt"),
    ("p", "*,?,[ab],[^a],num,\\a,*y,[a-c],?1", "x*"),
    ("mp", "*,m*,?,*1,m[1-3]?,1*", ",x*,\\m1"),
    ("cursor", "0", "x,-,1.5,18446744073709551616"),
    ("score", "0,1,2,3,-1,-3,1.5,0.1,-2.25,64,100", ODD_SCORES),
    ("min", "-inf,-inf,0,(0,1,(1,-3,1.5,60", ODD_BOUNDS),
    ("max", "+inf,+inf,1,(2,3,(3,5,64,(100", ODD_BOUNDS),
    ("from", "-,-,[1,(1,[m1,(m1,[m100,[m", ODD_NAMES),
    ("to", "+,+,[m2,(m2,[m5,(m50,[5", ODD_NAMES),
    ("side", "LEFT,RIGHT", "left,UP"),
    ("end", "MIN,MAX", "max,LEFT"),
    ("where", "BEFORE,AFTER", "after,AT"),
    ("aggregate", "SUM,MIN,MAX", "min,AVG"),
    ("timeout", "0.002,2e-3", "-1,x,,nan,inf,1e30"),
    ("bit", "0,1", "2,-1,x"),
    ("offset", "0,1,7,8,9,63,64,100,1000", "-1,x,#1,4294967296,9223372036854775807"),
    ("unit", "BIT,BYTE", "bit,WORD"),
    ("operation", "AND,OR,XOR", "NOT,xor,NAND"),
    ("width", "u1,u4,u8,i8,i5,u16,i32,u63,i64", "u64,i65,i0,I8,8,u"),
    ("field", "0,1,7,8,13,100,#0,#1,#3", "-1,#-1,#,x,4294967296,#9223372036854775807"),
    ("amount", "0,1,-1,7,100,-129,255,256,65536,9223372036854775807,-9223372036854775808", "x,1.5"),
    // Redis saturates a value close to -2^63 to the maximum of a narrow field, because its own arithmetic overflows.
    ("content", "0,1,-1,7,100,-129,255,256,9223372036854775807,-4611686018427387904", "x,1.5"),
    ("overflow", "WRAP,SAT,FAIL", "sat,NONE"),
    ("newer_operation", "DIFF,DIFF1,ANDOR,ONE", "one,DIFF2"),
    ("comparison", "IFEQ,IFNE", "ifne"),
    ("by_digest", "IFDEQ,IFDNE", "ifdeq"),
    // The first is the digest of `1`.
    ("digest", "65cd25028f98f158,65CD25028F98F158,0000000000000000", "not hexadecimal!"),
    ("counter", "num,num,c", ANY_KEY),
    ("references", "KEEPREF,DELREF,ACKED", "acked,NOREF"),
    // Other sorted sets have members at the same position.
    ("geo", "p1,p1,p1,p2", "missing,a,h1,s1"),
    ("geodst", "dst", "a,h1,p1,p2"),
    ("length", "M,KM,KM,KM,FT,MI,MI", "km,YD"),
    ("radius", "5,30,77.7,150,400,50000,300000", "0,-1,x,,inf,1e30"),
    ("far", "300,900,2000,5000,9000,15000,25000", "1,1e9"),
];

/// Pools of random coordinates: the name, the range of degrees, and the odd words.
const COORDINATES: [(&str, [f64; 2], &str); 4] = [
    ("lon", [12.0, 15.0], "180.1,-181,x,,nan,inf,0"),
    ("lat", [37.0, 39.0], "85.06,-90,x,1e30"),
    ("anylon", [-180.0, 180.0], "180,-180,0,179.9999"),
    ("anylat", [-85.0, 85.0], "85.05112878,-85.05112878,0,84.9"),
];

/// A valid coordinate from the pool `name`.
pub(super) fn coordinate(luck: &mut Luck, name: &str) -> String {
    let (_, [low, high], _) = COORDINATES.iter().find(|pool| pool.0 == name).expect("the pool exists");
    (low + (high - low) * luck.below(1 << 30) as f64 / f64::from(1 << 30)).to_string()
}

/// The usual words of the pool `name`, if it has a list of them.
pub(super) fn usual_words(name: &str) -> impl Iterator<Item = &'static str> {
    POOLS.iter().filter(move |pool| pool.0 == name).flat_map(|pool| pool.1.split(','))
}

/// The member or field with this number.
pub(super) fn member(number: usize, is_integer: bool) -> String {
    if is_integer { number.to_string() } else { format!("m{number}") }
}

fn pick(luck: &mut Luck, words: &str) -> String {
    luck.of(&words.split(',').collect::<Vec<_>>()).to_owned()
}

/// Draws a word from the pool `name`.
pub(super) fn draw(luck: &mut Luck, name: &str) -> String {
    let is_odd = luck.one_in(8);
    if let Some((.., odd)) = COORDINATES.iter().find(|pool| pool.0 == name) {
        return if is_odd { pick(luck, odd) } else { coordinate(luck, name) };
    }
    match name {
        "m" if is_odd => pick(luck, ODD_MEMBERS),
        "m" => {
            let bound = luck.of(&[4, 8, 150]);
            member(luck.below(bound), luck.one_in(3))
        }
        "t" if luck.one_in(3) => pick(luck, "0,-1,x,9223372036854775807"),
        // TTLs are long and far apart, so that neither expiry nor GT and LT depend on the speed of a server.
        "t" => ((5 + luck.below(10_000)) * 200_000).to_string(),
        _ => {
            let (_, usual, odd) = POOLS.iter().find(|pool| pool.0 == name).expect("the pool exists");
            pick(luck, if is_odd { odd } else { usual })
        }
    }
}
