// The environment of scripts, in Lua: the globals that Redis has, and nothing that could reveal the time or the machine. It receives the
// functions of `HOST_FUNCTIONS`, and returns the error handler.

/**
 * Host function names, in the order in which the prelude below receives them. The last one is passed to the libraries
 * instead.
 */
export const HOST_FUNCTIONS = ['call', 'try', 'sha1hex', 'bits', 'seed', 'floats'] as const

export const PRELUDE = `
local call, try, sha1hex, bits, seed = ...
local G, type, tostring, tonumber, error, pcall, floor = _G, type, tostring, tonumber, error, pcall, math.floor
local getinfo, load, loadstring, byte, find = debug.getinfo, load, loadstring, string.byte, string.find

for _, name in ipairs { 'debug', 'dofile', 'getfenv', 'io', 'loadfile', 'module', 'newproxy', 'os', 'package', 'print', 'require', 'setfenv' } do
  G[name] = nil
end
KEYS, ARGV = {}, {}

local function answer(field, text)
  if type(text) ~= 'string' then return { err = 'ERR wrong number or type of arguments' } end
  return { [field] = text }
end

redis = {
  call = call,
  pcall = try,
  sha1hex = sha1hex,
  status_reply = function(text) return answer('ok', text) end,
  error_reply = function(text)
    if type(text) == 'string' then
      text = text:gsub('^%-', ''):gsub('[\\r\\n]+$', '')
      if not find(text, ' ', 1, true) then text = 'ERR ' .. text end
    end
    return answer('err', text)
  end,
  log = function(level, ...)
    if select('#', ...) < 1 then error({ err = 'ERR redis.log() requires two arguments or more.' }, 0) end
    if type(level) ~= 'number' then error({ err = 'ERR First argument must be a number (log level).' }, 0) end
    if level < 0 or level > 3 then error({ err = 'ERR Invalid log level.' }, 0) end
  end,
  setresp = function(version)
    if version == 3 then error({ err = 'ERR Scripts have replies of RESP2 only.' }, 0) end
    if version ~= 2 then error({ err = 'ERR RESP version must be 2 or 3.' }, 0) end
  end,
  set_repl = function() end,
  replicate_commands = function() return true end,
  breakpoint = function() return false end,
  debug = function() end,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = '7.0.15', REDIS_VERSION_NUM = 0x0007000f,
}

-- An error of redis.call comes out of it as its text.
local function settled(ok, value, ...)
  if not ok and type(value) == 'table' and type(value.err) == 'string' then return false, value.err end
  return ok, value, ...
end
function G.pcall(...) return settled(pcall(...)) end

-- Compiled code could reach beyond what is Lua's.
function G.loadstring(text, name)
  if type(text) == 'string' and byte(text) == 27 then return nil, 'compiled code is not loaded' end
  return loadstring(text, name)
end
function G.load(read, name)
  local begun = false
  return load(function()
    local piece = read()
    if not begun and type(piece) == 'string' and piece ~= '' then
      begun = true
      if byte(piece) == 27 then error('compiled code is not loaded', 0) end
    end
    return piece
  end, name)
end

-- The generator of drand48, 48 bits in two halves, because a number holds 53.
local high, low
local function randomseed(number)
  number = floor(number) % 4294967296
  high, low = floor(number / 256), number % 256 * 65536 + 13070
end
local function random()
  if not high then randomseed(seed()) end
  local product = low * 15525485 + 11
  high = (high * 15525485 + low * 1502 + floor(product / 16777216)) % 16777216
  low = product % 16777216
  return (high * 128 + floor(low / 131072)) % 2147483647 / 2147483647
end
function math.randomseed(number)
  if not tonumber(number) then error("bad argument #1 to 'randomseed' (number expected, got " .. type(number) .. ')', 2) end
  randomseed(tonumber(number))
end
function math.random(from, to)
  local part = random()
  if from == nil then return part end
  if to == nil then from, to = 1, from end
  if not tonumber(from) or not tonumber(to) then error("bad argument to 'random' (number expected)", 2) end
  from, to = floor(from), floor(to)
  if from > to then error("bad argument #1 to 'random' (interval is empty)", 2) end
  return floor(part * (to - from + 1)) + from
end

bit = {}
for number, name in ipairs { 'tobit', 'bnot', 'bswap', 'lshift', 'rshift', 'arshift', 'rol', 'ror' } do
  bit[name] = function(one, other) return bits(number, one, other or 0) end
end
for number, name in ipairs { 'band', 'bor', 'bxor' } do
  bit[name] = function(one, ...)
    local result = bits(1, one, 0)
    for i = 1, select('#', ...) do result = bits(number + 8, result, (select(i, ...))) end
    return result
  end
end
function bit.tohex(number, digits)
  digits = digits or 8
  local text = string.format(digits < 0 and '%08X' or '%08x', bits(1, number, 0) % 4294967296)
  return text:sub(-math.min(math.abs(digits), 8))
end

setmetatable(G, {
  __index = function(_, name) error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2) end,
  __newindex = function() error('Attempt to modify a readonly table', 2) end,
})

return function(err)
  local level = 2
  local place = getinfo(level, 'Sl')
  while place and (place.what == 'C' or place.source == '@atlas') do
    level = level + 1
    place = getinfo(level, 'Sl')
  end
  if type(err) ~= 'table' then err = { err = 'ERR ' .. tostring(err) } end
  if place and place.currentline > 0 then err.source, err.line = place.source, place.currentline end
  return err
end
`
