//! Lists of templates that each have a test and a server of their own: the one that has their commands.
//!
//! `templates` explains the syntax. Every command of a list must succeed, and run in every mode. So must each of its
//! options that the list names. Commands joined by `;` show effects that the final comparison of all keys would miss.

/// The product and the version of a server.
pub(super) type Peer = (&'static str, &'static str);

pub(super) const REDIS_7_2: Peer = ("Redis", "7.2");

/// Templates, and the server to compare with.
#[derive(PartialEq, Eq)]
pub(super) struct Suite {
    pub(super) peer: Peer,
    pub(super) templates: &'static [&'static str],
}

pub(super) const SUITES: [&Suite; 5] = [&RELEASES, &GEO, &FIELDS, &REDIS_8, &VALKEY_9];

/// The members of `p1` are close to each other, and those of `p2` cover the earth. Positions are random, because the
/// order of members at the same distance is unspecified.
pub(super) const GEO: Suite = Suite {
    peer: REDIS_7_2,
    templates: &[
        "GEOADD $geo $lon $lat $m|$lon $lat $m|$anylon $anylat $m|$lon $lat",
        "GEOADD $geo ?NX ?XX ?CH $lon $lat $m|$lon $lat $m",
        "GEOADD $geo NX CH $lon $lat $m;GEOADD $geo XX CH $lon $lat $m $lon $lat $m",
        "DEL new;GEOADD new $anylon $anylat a;GEOPOS new a;GEOHASH new a;ZSCORE new a",
        "GEODIST $geo $m $m|$length",
        "GEODIST p1 m0 m1 $length;GEODIST p2 m0 m1 $length;GEODIST p2 0 1 $length",
        "GEOHASH $geo|$m|$m $m",
        "GEOPOS $geo|$m|$m $m",
        "GEOSEARCH $geo FROMLONLAT $lon $lat BYRADIUS $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH",
        "GEOSEARCH $geo FROMMEMBER $m BYBOX $radius $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH",
        "GEOSEARCH p1 BYRADIUS $radius KM FROMMEMBER $m WITHDIST WITHHASH WITHCOORD|COUNT 2|DESC",
        "GEOSEARCH p2 FROMLONLAT $anylon $anylat BYRADIUS $far KM WITHDIST|COUNT 5|COUNT 5 ANY|DESC",
        "GEOSEARCH p2 FROMLONLAT $anylon $anylat BYBOX $far $far KM|ASC|WITHDIST",
        "GEOSEARCH $geo ASC DESC COUNT 1 ANY|FROMMEMBER $m|FROMLONLAT $lon $lat|BYRADIUS 9 M|BYBOX 9 9 FT|STOREDIST|STORE dst",
        "GEOSEARCH $geo FROMMEMBER m0 BYRADIUS 90 MI|FROMMEMBER $m|FROMLONLAT 1 1|BYBOX 9 9 M|BYRADIUS 1 M|ANY|COUNT",
        "GEOSEARCHSTORE $geodst $geo FROMLONLAT $lon $lat BYRADIUS $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHDIST",
        "GEOSEARCHSTORE dst $geo FROMMEMBER $m BYBOX $radius $radius $length STOREDIST|DESC|COUNT $i;ZRANGE dst 0 -1 WITHSCORES",
        "GEORADIUS $geo $lon $lat $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH|STORE dst",
        "GEORADIUS $geo $lon $lat $radius $length STORE $geodst|STOREDIST dst|STORE storedist ASC|COUNT $i|STORE",
        "GEORADIUS p2 $anylon $anylat $far KM STOREDIST dst|COUNT 9;ZRANGE dst 0 -1 WITHSCORES",
        "GEORADIUS_RO $geo $lon $lat $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH|STORE dst",
        "GEORADIUSBYMEMBER $geo $m $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH",
        "GEORADIUSBYMEMBER $geo $m $radius $length|STORE $geodst|STOREDIST dst|COUNT $i|WITHHASH",
        "GEORADIUSBYMEMBER_RO $geo $m $radius $length|ASC|DESC|COUNT $i|COUNT 3 ANY|WITHCOORD|WITHDIST|WITHHASH|STOREDIST dst",
    ],
};

/// The TTLs of hash fields.
pub(super) const FIELDS: Suite = Suite {
    peer: ("Redis", "8.8"),
    templates: &[
        "HEXPIRE $h $t $when FIELDS 3 $m $m m0;HTTL h1 FIELDS 2 m0 m1",
        "HEXPIRE $h $t FIELDS $n $m|$m|$when|$when|FIELDS 1 $m",
        "HPEXPIRE $h $t $when FIELDS 2 $m m1;HPTTL h2 FIELDS 2 m0 m1",
        "HEXPIREAT $h $at $when FIELDS 3 m0 $m m0;HEXPIRETIME h1 FIELDS 1 m0",
        "HPEXPIREAT $h $atms $when FIELDS 2 m1 $m;HPEXPIRETIME h2 FIELDS 1 m1",
        "HPEXPIREAT $h $atms FIELDS 2 m0 m1",
        "HTTL $h FIELDS $n $m|$m",
        "HPERSIST $h FIELDS 3 m0 $m m0",
        "HPERSIST $h FIELDS $n $m|$m",
        "HGETDEL $h FIELDS 2 $m $m|$m",
        "HGETEX $h FIELDS 2 m0 $m|EX $t|PX $t|EXAT $at|PXAT $atms|PERSIST|KEEPTTL|EX",
        "HGETEX $h EX $t FIELDS 1 m0;HGETEX $h PX $t FIELDS 1 m1;HGETEX $h PERSIST FIELDS $n $m",
        "HGETEX $h EXAT $at FIELDS 2 m1 m1;HGETEX $h PXAT $atms FIELDS 1 $m",
        "HSETEX $h FIELDS 2 m0 $v $m $v|FNX|FXX|EX $t|PX $t|EXAT $at|PXAT $atms|KEEPTTL|PERSIST",
        "HSETEX $h ?FNX EX $t FIELDS 1 $m $v;HSETEX $h ?FXX PX $t FIELDS $n m1 $v",
        "HSETEX $h EXAT $at FIELDS 1 m0 1;HSETEX $h PXAT $atms FIELDS 1 m1 1;HSETEX $h KEEPTTL FIELDS 1 m0 2",
        "HSETEX h1 EXAT $fut FIELDS 2 a 1 b 1;HINCRBY h1 a 1;HSET h1 b 1;HEXPIRETIME h1 FIELDS 2 a b",
        "HDEL $h m0;HLEN $h",
    ],
};

pub(super) const REDIS_8: Suite = Suite {
    peer: ("Redis", "8.8"),
    templates: &[
        "MSETEX 2 $k $v $k $v|NX|XX|KEEPTTL|EX $t|PX $t|EXAT $fut|PXAT $futms|GET|EX",
        "MSETEX 1 $k $v|NX|XX|KEEPTTL|EX $t|PX $t|EXAT $at|PXAT $atms",
        "MSETEX $n $k $v|$k $v|$k",
        "DIGEST $k",
        "DELEX $k|IFEQ $v|IFNE $v|IFDEQ $digest|IFDNE $digest|IFDEQ 1|IF 1",
        "SET $b 1;DELEX $b $comparison 1;DELEX $b $by_digest $digest",
        // Redis accepts NX after a comparison, and sends two replies for an invalid digest with GET.
        "SET $k $v ?NX $comparison $v|GET|KEEPTTL|EX $t",
        "DEL $b;SET $b $v NX",
        "SET $k $v $by_digest $digest|GET|PXAT $futms|IFNE",
        "SET $b 1;SET $b $v $comparison 1;SET $b $v $by_digest $digest GET;SET $k $v IFDEQ 1",
        "INCREX $counter|BYINT $n|SATURATE|LBOUND $n|UBOUND $n|EX $t|PXAT $atms|PERSIST|ENX",
        "INCREX $counter BYINT $i LBOUND -9 UBOUND $i ?SATURATE|PX $t|EXAT $at|PXAT $atms|EX $t ENX",
        // Redis accepts two equal bounds that are infinite.
        "INCREX $counter BYFLOAT $f LBOUND $f ?SATURATE|UBOUND 9.5",
        "INCREX $counter BYFLOAT $f|SATURATE|LBOUND -2.5|UBOUND $f SATURATE|EX $t ENX|PERSIST|BYINT 1",
        "BITOP $newer_operation $d $b|$b|$b",
        "BITOP $newer_operation dst a b|$b;GET dst",
        "HSCAN $h $cursor NOVALUES|MATCH $mp|COUNT $i|COUNT 1000|NOVALUES",
        "ZUNION 2 $z $zs AGGREGATE COUNT WITHSCORES|WEIGHTS $score $score|AGGREGATE $aggregate",
        "ZINTER 2 $zs $z AGGREGATE COUNT WITHSCORES|WEIGHTS $score $score",
        "ZUNIONSTORE $d 2 $zs $zs AGGREGATE COUNT|WEIGHTS $score $score",
        "ZINTERSTORE $d 2 $zs $zs AGGREGATE COUNT|WEIGHTS $score $score",
        "XDELEX $x $references IDS 2 $id $id",
        "XDELEX $x IDS $n $id|$id|$references|IDS 1 $id",
        "XACKDEL $x $g $references IDS 3 $id $id $id",
        "XACKDEL $x $g IDS $n $id|$id|$references",
        "XREADGROUP GROUP $g $c ?NOACK STREAMS $x >;XACKDEL $x $g ACKED IDS 3 1 2 $id;XINFO STREAM x1 FULL",
        // Idle times differ, so `streams` checks the entries that are claimed.
        "XREADGROUP GROUP $g c1 CLAIM 99999999999999 ?NOACK COUNT $i STREAMS $x >",
        "XREADGROUP GROUP $g c1 CLAIM $n STREAMS $x 0",
        "DEL new;XGROUP CREATE new g1 $after MKSTREAM ENTRIESREAD $i;XINFO STREAM new FULL",
        "XGROUP SETID $x $g $first ENTRIESREAD $i;XINFO GROUPS $x",
        "XGROUP DESTROY $x g2;XACK $x g1 2 $id $id",
        "XADD $x $references MAXLEN ?= $i $newid f v",
        "XADD $x MINID $id|$references|$references|NOMKSTREAM|$newid f v",
        "XADD $x MINID $id $references $newid f v;XINFO STREAM x1 FULL",
        "XTRIM $x MAXLEN ?= $i|$references|$references",
        "XTRIM $x $references MINID $id;XINFO STREAM x1 FULL",
        "DEL new;XADD new 1 f v;XADD new 2 f v;XADD new DELREF MAXLEN ~ $i 3 f v;XTRIM new ACKED MINID ~ 9 LIMIT 50",
    ],
};

pub(super) const VALKEY_9: Suite = Suite {
    peer: ("Valkey", "9.1"),
    templates: &[
        "DELIFEQ $k $v",
        "HSETEX $h NX ?XX ?FNX FIELDS 1 $m $v;HSETEX $h XX ?FXX FIELDS 1 $m $v",
        "SET $b 1 NX;SET $b 1 XX;DELIFEQ $b 1",
        "SET $k $v IFEQ $v|NX|XX|GET|IFEQ $v|EX $t",
        // With more arguments, Valkey and Redis 7.2 report errors in a different order.
        "BITCOUNT $b $i;BITCOUNT $k $n",
        "ZSCAN $z $cursor NOSCORES|MATCH $mp|COUNT $i|COUNT 1000|NOVALUES",
        "HSCAN $h $cursor|NOVALUES|NOSCORES|MATCH $mp",
        "SSCAN $s $cursor|NOVALUES|NOSCORES",
    ],
};

/// XNACK has its own list, because a consumer with the empty name would own the released entries.
pub(super) const RELEASES: Suite = Suite {
    peer: ("Redis", "8.8"),
    templates: &[
        "XNACK $x $g SILENT IDS 2 $id 1;XNACK $x $g FAIL IDS 2 2 $id ?FORCE;XINFO STREAM x1 FULL",
        "XNACK $x $g FATAL RETRYCOUNT $i IDS $n $id|$id|FORCE|IDS|RETRYCOUNT",
        "XNACK x1 g1 FATAL IDS 1 3;XPENDING x1 g1;XPENDING x1 g1 IDLE 9000000 - + 9;XAUTOCLAIM x1 g1 c1 9000000 0 JUSTID",
    ],
};
