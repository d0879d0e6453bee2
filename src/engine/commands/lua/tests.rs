//! The safety rules: no script crashes or wedges the thread, or changes a later run.
//!
//! The host counts its checks instead of reading a clock. Scripts that stand for endless ones end by themselves where
//! they can, so that a broken rule fails its test instead of hanging it.

use std::cell::Cell;

use bytes::Bytes;

use super::{Host, Invocation, Stop, compile, header, run};
use crate::engine::commands::protocol::{Output, Protocol, Requests};
use crate::model::sha1_hex;

const MEMORY_BYTES: usize = 4 << 20;
const STACK_BYTES: usize = 64 << 20;

/// A loop that needs far more than [`FEW_CHECKS`].
const SPIN: &str = "local function spin() for i = 1, 1e6 do end end";
const FEW_CHECKS: usize = 50;

/// A table of 24 entries whose length is in the millions.
const HOLES: &str = "local t = {1, 2, 3, 4, [5] = 1, [10] = 1, [20] = 1, [40] = 1, [80] = 1, [160] = 1, [320] = 1, \
    [640] = 1, [1280] = 1, [2560] = 1, [5120] = 1, [10240] = 1, [20480] = 1, [40960] = 1, [81920] = 1, [163840] = 1, \
    [327680] = 1, [655360] = 1, [1310720] = 1, [2621440] = 1} assert(#t > 1e6)";

/// 60 tables that expand to 2^60 strings.
const GRAPH: &str = "local t = {('x'):rep(1000)} for i = 1, 60 do t = {t, t} end";

struct Mock {
    checks_left: Cell<usize>,
    calls: usize,
}

impl Host for Mock {
    fn call(&mut self, requests: Requests, _: Protocol) -> Result<Bytes, Stop> {
        self.calls += 1;
        let words = requests.iter().next().unwrap();
        match words.word(0) {
            b"kill" => Err(Stop::Killed),
            b"panic" => panic!("the script asked for a panic"),
            b"garble" => Ok("*2\r\n:1\r\n".into()),
            _ => Ok(format!(":{}\r\n", words.len()).into()),
        }
    }

    fn is_allowed(&mut self, requests: Requests) -> Option<bool> {
        Some(requests.iter().next()?.word(0) == b"get")
    }

    fn check(&self) -> Result<(), Stop> {
        self.checks_left.set(self.checks_left.get().checked_sub(1).ok_or(Stop::Time)?);
        Ok(())
    }
}

fn on_script_thread(test: impl FnOnce() + Send + 'static) {
    std::thread::Builder::new().stack_size(STACK_BYTES).spawn(test).unwrap().join().unwrap();
}

/// The reply, and the number of commands that the script ran.
fn limited(source: &str, checks: usize, memory_bytes: usize) -> (Result<String, Stop>, usize) {
    let sha = sha1_hex(source.as_bytes());
    let script = Invocation { sha: &sha, source: source.as_bytes(), keys: &[b"k"], arguments: &[b"a"] };
    let mut host = Mock { checks_left: Cell::new(checks), calls: 0 };
    let mut output = Output::bounded(Protocol::Two, 1 << 16);
    let result = run(&script, memory_bytes, &mut host, &mut output);
    (result.map(|()| String::from_utf8_lossy(&output.into_bytes()).into_owned()), host.calls)
}

fn eval(source: &str) -> Result<String, Stop> {
    limited(source, 1_000_000, MEMORY_BYTES).0
}

#[track_caller]
fn assert_times_out(source: &str) {
    assert_eq!(limited(source, FEW_CHECKS, MEMORY_BYTES), (Err(Stop::Time), 0), "{source}");
}

#[track_caller]
fn assert_replies(source: &str, part: &str) {
    let reply = eval(source);
    assert!(reply.as_ref().is_ok_and(|reply| reply.contains(part)), "{source}: {reply:?}");
}

/// Each way to run the function `f` and to go on after its error.
const CATCHERS: [&str; 8] = [
    "pcall(f)",
    "pcall(pcall, f)",
    "xpcall(f, function() redis.call('after') end)",
    "xpcall(error, f)",
    "coroutine.resume(coroutine.create(function() f() end))",
    "pcall(coroutine.wrap(function() f() end))",
    "pcall(string.gsub, 'a', 'a', f)",
    "pcall(table.sort, {1, 2}, f)",
];

/// Goal: a script catches no stop, whatever its cause, and runs no command after it.
#[test]
fn a_stop_passes_every_catcher() {
    on_script_thread(|| {
        for catcher in CATCHERS {
            let script =
                |body: &str| format!("{SPIN} local function f() {body} end {catcher} redis.call('after')");
            assert_times_out(&script("spin()"));
            for (body, stop, calls) in [
                ("redis.pcall('kill')", Stop::Killed, 1),
                ("redis.pcall('garble')", Stop::Host, 1),
                ("local s = 'x' while true do s = s .. s end", Stop::Memory, 0),
                ("local s = ('x'):rep(1e9)", Stop::Memory, 0),
            ] {
                assert_eq!(
                    limited(&script(body), 1000, MEMORY_BYTES),
                    (Err(stop), calls),
                    "{catcher}: {body}"
                );
            }
        }
    });
}

/// Goal: a panic of the host ends the script, and the next script runs.
#[test]
fn a_panic_stops_the_script() {
    on_script_thread(|| {
        assert_eq!(
            limited("pcall(redis.call, 'panic') redis.call('after')", 100, MEMORY_BYTES),
            (Err(Stop::Host), 1)
        );
        assert_replies("return 1", ":1");
    });
}

/// Goal: loops end in time, also where Lua runs no hook.
#[test]
fn lua_code_reaches_the_check() {
    on_script_thread(|| {
        assert_times_out("while true do end");
        assert_times_out("local function f() return f() end f()");
        assert_times_out("while true do pcall(function() while true do end end) end");
        assert_times_out("xpcall(function() while true do end end, function() while true do end end)");
        for spawn in ["coroutine.wrap(f)(n - 1)", "coroutine.resume(coroutine.create(f), n - 1)"] {
            assert_times_out(&format!("local function f(n) if n > 0 then {spawn} {spawn} end end f(10)"));
        }
        // The hook cannot call the host at the bottom of a full stack.
        for depth in 190..200 {
            let source = format!(
                "local function f(n) if n > 0 then pcall(f, n - 1) end while true do end end f({depth})"
            );
            assert!(limited(&source, FEW_CHECKS, MEMORY_BYTES).0.is_err(), "{depth}");
        }
    });
}

/// Goal: a pattern that backtracks for long ends in time.
#[test]
fn slow_patterns_reach_the_check() {
    on_script_thread(|| {
        for call in ["s:find(p)", "s:match(p)", "s:gmatch(p)()", "s:gfind(p)()", "s:gsub(p, '')"] {
            assert_times_out(&format!("local s, p = ('a'):rep(40), ('a*'):rep(4) .. 'b' {call}"));
        }
        assert_times_out("string.find(('('):rep(3000), '%b()')");
        assert_times_out("string.find(('a'):rep(2e4), ('a'):rep(1e4) .. 'b', 1, true)");
    });
}

/// Goal: library functions whose work is not bounded by memory end in time.
#[test]
fn library_loops_reach_the_check() {
    on_script_thread(|| {
        assert_times_out("table.insert({}, -1e6, 1)");
        for call in ["insert(t, 1, 1)", "remove(t, 1)", "foreachi(t, math.randomseed)", "sort(t, rawequal)"] {
            assert_times_out(&format!("{HOLES} table.{call}"));
        }
        assert_times_out("table.sort({('ab'):rep(3000):byte(1, -1)})");
        assert_times_out("local j = cjson.new() j.encode_sparse_array(false, 0) j.encode({[1e5] = 1})");
        assert_times_out("cjson.decode('[' .. ('1,'):rep(2e4) .. '1]')");
        assert_times_out("cmsgpack.unpack('\\220\\255\\255' .. ('\\192'):rep(65535))");
        assert_replies("return #(''):rep(2^31 - 1)", ":0");
    });
}

/// Goal: memory outside the Lua heap counts too.
#[test]
fn expansions_pass_the_memory_limit() {
    on_script_thread(|| {
        let large = "local s = ('x'):rep(1e5) local t = {} for i = 1, 100 do t[i] = s end";
        for source in [
            "local t = {} for i = 1, 1e7 do t[i] = i end".to_owned(),
            format!("{GRAPH} return t"),
            format!("{GRAPH} return cjson.encode(t)"),
            format!("{large} return t"),
            format!("{large} return #cmsgpack.pack(t)"),
            format!("{large} return #table.concat(t)"),
            format!("{large} return #struct.pack(('s'):rep(100), unpack(t))"),
            format!("{large} return #string.format(('%s'):rep(100), unpack(t))"),
            format!("{large} return #string.gsub(('a'):rep(100), 'a', s)"),
            format!("{large} return redis.call(unpack(t))"),
            format!("{large} local function f(c) return c == 'a' and s or ('ab'):gsub('.', f) end f()"),
        ] {
            assert_eq!(limited(&source, 1_000_000, MEMORY_BYTES), (Err(Stop::Memory), 0), "{source}");
        }
    });
}

/// Goal: a decoder stops at the memory limit, although it begins far below it. The script ends before any further check.
#[test]
fn a_decoder_meets_the_memory_limit() {
    on_script_thread(|| {
        for source in [
            "return cjson.decode('[' .. ('[],'):rep(COUNT) .. '0]') and 1",
            "return cmsgpack.unpack(struct.pack('>BI4', 0xdd, COUNT) .. ('\\144'):rep(COUNT)) and 1",
        ] {
            assert_replies(&source.replace("COUNT", "3e4"), ":1");
            assert_eq!(eval(&source.replace("COUNT", "1e5")), Err(Stop::Memory), "{source}");
        }
    });
}

/// Goal: garbage does not count against the limit for long.
#[test]
fn garbage_is_collected_before_the_limit() {
    on_script_thread(|| {
        assert_replies("local s = ('x'):rep(2e6) for i = 1, 1e5 do local t = {i} end return 1", ":1");
        assert_replies("for i = 1, 30 do local s = ('x'):rep(1e6 + i) end return 1", ":1");
    });
}

/// Goal: an allocation may fail at any point, and the script then stops.
#[test]
fn any_memory_limit_is_safe() {
    on_script_thread(|| {
        let source = "local t = cjson.decode('{\"a\":[1,\"b\"]}') pcall(cjson.decode, '[') \
            coroutine.wrap(function() t.b = cmsgpack.pack(t):gsub('.', string.byte) end)() \
            local u = {} for i = 1, 100 do table.insert(u, 'v' .. i) end return redis.call(unpack(u))";
        let replies: Vec<_> = (0..30_000).step_by(199).map(|bytes| limited(source, 1000, bytes).0).collect();
        assert!(
            replies.iter().all(|reply| matches!(reply.as_deref(), Ok(":100\r\n") | Err(Stop::Memory))),
            "{replies:?}"
        );
        assert!(replies[0].is_err() && replies.last().unwrap().is_ok());
    });
}

/// Goal: deep recursion is an error of the script, and never overflows the thread's stack.
#[test]
fn recursion_ends_in_an_error() {
    on_script_thread(|| {
        assert_replies("local function f() return 1 + f() end f()", "stack overflow");
        assert_replies("local function f() ('a'):gsub('a', f) end f()", "stack overflow");
        assert_replies("local function f() table.sort({1, 2}, f) end f()", "stack overflow");
        assert_replies("local function f() coroutine.wrap(f)() end f()", "stack overflow");
        assert_replies("return ('a'):rep(1e5):find(('a?'):rep(1e5))", "pattern too complex");
        assert_replies("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e6))", "too many nested");
        assert_replies(
            "cjson.encode_max_depth(1e9) local t = {} t.t = t cjson.encode(t)",
            "excessive nesting",
        );
        assert_replies("cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow");
        assert_replies("local t = {} t[1] = t return t", "-ERR reached lua stack limit");
        assert_replies(&format!("return {}", "(".repeat(100_000)), "too many syntax levels");
    });
}

/// Goal: too many values are an error that `pcall` catches as a string.
#[test]
fn too_many_values_are_an_error() {
    on_script_thread(|| {
        assert_replies("return {pcall(unpack, {}, -2^31, 2^31 - 1)}", "too many results to unpack");
        assert_replies("return select('#', pcall(unpack, {}, 1, 100))", ":101");
        assert_replies("return {pcall(unpack, {}, 0, 2^31 - 1)}", "too many results to unpack");
        assert_replies("return {pcall(cmsgpack.unpack, ('\\161a'):rep(9000))}", "stack overflow");
        assert_replies("return {pcall(struct.unpack, ('b'):rep(9000), ('a'):rep(9000))}", "stack overflow");
        let words = |count| {
            format!(
                "local t = {{}} for i = 1, {count} do t[i] = 'a' end return {{pcall(redis.call, unpack(t))}}"
            )
        };
        assert_replies(&words(7950), ":7950");
        assert_replies(&words(7999), "stack overflow");
    });
}

/// Goal: a script can load no code and reach no environment.
#[test]
fn unsafe_functions_are_absent() {
    on_script_thread(|| {
        for name in
            "load loadstring loadfile dofile newproxy setfenv getfenv print debug io package".split(' ')
        {
            assert_replies(&format!("return {name}"), "nonexistent global variable");
        }
        assert_replies("return type(string.dump) .. type(('').dump)", "nilnil");
        let bytecode = mlua::Lua::new().load("return 1").into_function().unwrap().dump(true);
        let failure = compile(&sha1_hex(&bytecode), &bytecode, MEMORY_BYTES).unwrap().unwrap_err();
        assert!(failure.text().contains("unexpected symbol"), "{failure:?}");
    });
}

/// Goal: no write to a shared table and no setting reaches the next script.
#[test]
fn a_script_leaves_nothing_behind() {
    on_script_thread(|| {
        let tables = "_G redis server string table math coroutine cjson cmsgpack struct bit getmetatable('') \
            getmetatable('').__index getmetatable(_G) getmetatable(redis)";
        for table in tables.split(' ') {
            for write in
                ["t[1] = 1", "rawset(t, 1, 1)", "table.insert(t, 1)", "setmetatable(t, {__index = {1}})"]
            {
                assert_replies(&format!("local t = {table} {write}"), "-ERR");
            }
        }
        let probe = "return {cjson.encode(1.25), cjson.encode_max_depth(), true, false, KEYS, ARGV, \
            collectgarbage('setpause', 100)}";
        let before = eval(probe);
        let change = "cjson.encode_number_precision(1) cjson.encode_max_depth(1) redis.setresp(3) KEYS[2] = 1 \
            setmetatable(ARGV, {}) collectgarbage('setpause', 1e6) math.randomseed(1) return 1";
        assert_replies(change, ":1");
        assert_eq!(eval(probe), before);
        let random = || eval(change).and_then(|_| eval("return {math.random(1e9), math.random(1e9)}"));
        assert_ne!(random(), random());
    });
}

/// Goal: the memory of old scripts and old runs is freed.
#[test]
fn the_state_stays_small() {
    on_script_thread(|| {
        let heap_kib =
            || eval("return gcinfo()").unwrap().trim_matches([':', '\r', '\n']).parse::<usize>().unwrap();
        assert_replies("local t = {} for i = 1, 3e4 do t[i] = {} end return 1", ":1");
        assert!(heap_kib() < 2200);
        let text = "x".repeat(1 << 20);
        for number in 0..20 {
            let source = format!("return '{number}{text}'");
            assert_eq!(compile(&format!("{number:040}"), source.as_bytes(), 2 * MEMORY_BYTES), Ok(Ok(())));
        }
        assert!(heap_kib() < 17 << 10);
    });
}

/// Goal: compiling is bounded in memory, and refuses the chains on which the parser is slow.
#[test]
fn compiling_is_bounded() {
    on_script_thread(|| {
        assert_eq!(
            compile("a", format!("return '{}'", "x".repeat(1 << 20)).as_bytes(), 1 << 19),
            Err(Stop::Memory)
        );
        assert_replies(&format!("local a return a{}", " and a".repeat(20_001)), "at most 20000");
    });
}

/// Goal: the `#!` line sets flags, has the errors of Redis, and counts as a line.
#[test]
fn the_header_is_read() {
    let read = |source: &str| {
        header(source.as_bytes()).map(|header| header.no_writes).map_err(|failure| failure.text().to_owned())
    };
    for source in ["return 1", "#!lua\n", "#!lua flags=\n", "#!lua flags=allow-oom,no-cluster\r\n"] {
        assert_eq!(read(source), Ok(false), "{source}");
    }
    assert_eq!(read("#!lua flags=allow-stale,no-writes\nreturn 1"), Ok(true));
    for (source, text) in [
        ("#!lua", "ERR Invalid script shebang"),
        ("#!js\n", "ERR Unexpected engine in script shebang: #!js"),
        ("#!lua name=a\n", "ERR Unknown lua shebang option: name=a"),
        ("#!lua flags=a\n", "ERR Unexpected flag in script shebang: a"),
    ] {
        assert_eq!(read(source), Err(text.to_owned()));
    }
    on_script_thread(|| {
        assert_replies("#!lua\nlocal a\nreturn redis.call()", "on @user_script:3.");
        assert_replies("return {server.acl_check_cmd('set'), server.acl_check_cmd('get')}", "$-1\r\n:1");
    });
}
