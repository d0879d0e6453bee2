-- The functions of the sandbox that must be Lua: they pass on any number of values, or make closures.
-- `private` holds Rust functions that scripts cannot reach.
local globals, private = ...
local recover, is_running, check = private.recover, private.is_running, private.check
local error, type = error, type

-- Every function that catches errors calls `recover`, which raises again if the script must end.
local pcall, xpcall = pcall, xpcall

local function after_pcall(ok, ...)
  if ok then return ok, ... end
  local problem = recover((...))
  if type(problem) == 'table' then
    -- As in Redis 7, pcall returns the text of an error table.
    local text = problem.err
    if type(text) == 'string' or type(text) == 'number' then return false, text end
  end
  return false, problem
end

function globals.pcall(...)
  return after_pcall(pcall(...))
end

local function after_catch(ok, ...)
  if ok then return ok, ... end
  return false, recover((...))
end

function globals.xpcall(body, ...)
  local handler = ...
  if type(handler) ~= 'function' then return after_catch(xpcall(body, ...)) end
  return after_catch(xpcall(body, function(problem)
    -- After an error from the hook, a handler runs without the hook.
    if is_running() then return handler(recover(problem)) end
  end))
end

-- Each coroutine counts its own instructions, so a tree of short ones would never reach the hook.
local create, resume = coroutine.create, coroutine.resume

function globals.coroutine.resume(...)
  check()
  return after_catch(resume(...))
end

local function after_wrap(ok, ...)
  if ok then return ... end
  error(recover((...)), 3)
end

function globals.coroutine.wrap(body)
  local thread = create(body)
  return function(...)
    check()
    return after_wrap(resume(thread, ...))
  end
end

-- The Rust functions below have the names of the public ones, because argument errors quote the name.
local lua_unpack, unpack, max_results = unpack, private.unpack, private.max_results

function globals.unpack(list, first, last)
  if first == nil and last == nil and type(list) == 'table' and #list < max_results then
    return lua_unpack(list)
  end
  return lua_unpack(list, unpack(list, first, last))
end

local gmatch, next_match = private.gmatch, private.next_match

function globals.string.gmatch(...)
  local subject, pattern = gmatch(...)
  local start = 0
  local function advance(position, ...)
    if position then start = position end
    return ...
  end
  return function() return advance(next_match(subject, pattern, start)) end
end
globals.string.gfind = globals.string.gmatch

-- A C function that calls another C function in a loop passes no hook. These put Lua code between the two.
local function less(a, b) return a < b end

function private.hooked(callback)
  if not callback then return less end
  return function(a, b) return (callback(a, b)) end
end

function private.index(table, key) return table[key] end

-- Lua's `xpcall` passes no arguments.
local handler = private.handler

function private.invoke(callback, keys, arguments)
  return xpcall(function() return callback(keys, arguments) end, handler)
end
