// Redis's `cmsgpack` (MessagePack) library, implemented in Lua. The chunk receives a function that converts between
// numbers and float bytes.

export const CMSGPACK = `
local _, floats = ...
local type, error, next, floor, unpack, select, tonumber = type, error, next, math.floor, unpack, select, tonumber
local byte, char, sub, concat = string.byte, string.char, string.sub, table.concat
local MAX_DEPTH = 16

local function big(value, size)
  local bytes = {}
  for i = size, 1, -1 do
    bytes[i] = char(value % 256)
    value = floor(value / 256)
  end
  return concat(bytes)
end

-- By the first size that is large enough.
local function sized(length, marks)
  for _, mark in next, marks do
    if length < mark[2] then return char(mark[1]) .. big(length, mark[3]) end
  end
end
local texts = { { 0xd9, 0x100, 1 }, { 0xda, 0x10000, 2 }, { 0xdb, 0x100000000, 4 } }
local lists = { { 0xdc, 0x10000, 2 }, { 0xdd, 0x100000000, 4 } }
local maps = { { 0xde, 0x10000, 2 }, { 0xdf, 0x100000000, 4 } }
local wholes = { { 0xcc, 0x100, 1 }, { 0xcd, 0x10000, 2 }, { 0xce, 0x100000000, 4 }, { 0xcf, 2 ^ 64, 8 } }

local function numbered(value)
  if floor(value) ~= value or value >= 2 ^ 63 or value < -2 ^ 63 then
    local short = floats(4, value)
    if floats(4, short) == value then return '\\202' .. short end
    return '\\203' .. floats(8, value)
  end
  if value >= 0 then return value < 128 and char(value) or sized(value, wholes) end
  if value >= -32 then return char(256 + value) end
  if value >= -128 then return '\\208' .. big(value, 1) end
  if value >= -32768 then return '\\209' .. big(value, 2) end
  if value >= -2147483648 then return '\\210' .. big(value, 4) end
  return '\\211' .. big(value, 8)
end

local write
local function writeTable(out, value, depth)
  local count, last, isList = 0, 0, true
  for key in next, value do
    count = count + 1
    if type(key) ~= 'number' or key <= 0 or floor(key) ~= key then isList = false
    elseif key > last then last = key end
  end
  if isList and last == count then
    out[#out + 1] = count < 16 and char(0x90 + count) or sized(count, lists)
    for i = 1, count do write(out, value[i], depth) end
    return
  end
  out[#out + 1] = count < 16 and char(0x80 + count) or sized(count, maps)
  for key, item in next, value do
    write(out, key, depth)
    write(out, item, depth)
  end
end
function write(out, value, depth)
  local kind = type(value)
  if kind == 'string' then out[#out + 1] = (#value < 32 and char(0xa0 + #value) or sized(#value, texts)) .. value
  elseif kind == 'number' then out[#out + 1] = numbered(value)
  elseif kind == 'boolean' then out[#out + 1] = value and '\\195' or '\\194'
  elseif kind == 'table' and depth < MAX_DEPTH then writeTable(out, value, depth + 1)
  else out[#out + 1] = '\\192' end
end

local function take(text, at, size)
  if at + size - 1 > #text then error('Missing bytes in input.', 0) end
  return sub(text, at, at + size - 1), at + size
end
local function whole(text, at, size, isSigned)
  local piece, after = take(text, at, size)
  local high, low = 0, 0
  for i = 1, size do
    if size - i >= 4 then high = high * 256 + byte(piece, i) else low = low * 256 + byte(piece, i) end
  end
  if isSigned and byte(piece) >= 128 then
    if size > 4 then high = high - 4294967296 else low = low - 2 ^ (8 * size) end
  end
  return high * 4294967296 + low, after
end

local read
local function readItems(text, at, count, isMap)
  local result = {}
  for i = 1, count do
    local key, value = i, nil
    if isMap then key, at = read(text, at) end
    value, at = read(text, at)
    if key ~= nil then result[key] = value end
  end
  return result, at
end
function read(text, at)
  local first
  first, at = take(text, at, 1)
  first = byte(first)
  if first < 0x80 then return first, at end
  if first >= 0xe0 then return first - 256, at end
  if first < 0x90 then return readItems(text, at, first - 0x80, true) end
  if first < 0xa0 then return readItems(text, at, first - 0x90, false) end
  if first < 0xc0 then return take(text, at, first - 0xa0) end
  if first == 0xc0 then return nil, at end
  if first == 0xc2 or first == 0xc3 then return first == 0xc3, at end
  if first == 0xca or first == 0xcb then
    local piece, after = take(text, at, first == 0xca and 4 or 8)
    return floats(#piece, piece), after
  end
  if first >= 0xcc and first <= 0xcf then return whole(text, at, 2 ^ (first - 0xcc), false) end
  if first >= 0xd0 and first <= 0xd3 then return whole(text, at, 2 ^ (first - 0xd0), true) end
  local size = ({ [0xc4] = 1, [0xc5] = 2, [0xc6] = 4, [0xd9] = 1, [0xda] = 2, [0xdb] = 4, [0xdc] = 2, [0xdd] = 4, [0xde] = 2, [0xdf] = 4 })[first]
  if not size then error('Bad data format in input.', 0) end
  local count
  count, at = whole(text, at, size, false)
  if first < 0xdc then return take(text, at, count) end
  return readItems(text, at, count, first >= 0xde)
end

local function checked(text, name)
  if type(text) ~= 'string' then error("bad argument #1 to '" .. name .. "' (string expected, got " .. type(text) .. ')', 3) end
end
local function integer(number, name, at)
  local value = tonumber(number)
  if not value then error('bad argument #' .. at .. " to '" .. name .. "' (number expected, got " .. (number == nil and 'no value' or type(number)) .. ')', 3) end
  return floor(value)
end
local function readMany(text, offset, limit)
  if not (offset >= 0 and limit >= 0) then error('Invalid request to unpack with offset of ' .. offset .. ' and limit of ' .. #text .. '.', 3) end
  if offset > #text then error('Start offset ' .. offset .. ' greater than input length ' .. #text .. '.', 3) end
  local at, values, count = offset + 1, {}, 0
  while at <= #text and count < limit do
    count = count + 1
    local ok, value, after = pcall(read, text, at)
    if not ok then error(value, 3) end
    values[count], at = value, after
  end
  return values, count, at > #text and -1 or at - 1
end
rawset(_G, 'cmsgpack', {
  _NAME = 'cmsgpack', _VERSION = 'lua-cmsgpack 0.4.0',
  pack = function(...)
    local count = select('#', ...)
    if count == 0 then error("bad argument #0 to 'pack' (MessagePack pack needs input.)", 2) end
    local out = {}
    for i = 1, count do write(out, (select(i, ...)), 0) end
    return concat(out)
  end,
  unpack = function(text)
    checked(text, 'unpack')
    local values, count = readMany(text, 0, 1 / 0)
    return unpack(values, 1, count)
  end,
  unpack_one = function(text, offset)
    checked(text, 'unpack_one')
    local values, _, at = readMany(text, integer(offset or 0, 'unpack_one', 2), 1)
    return at, values[1]
  end,
  unpack_limit = function(text, limit, offset)
    checked(text, 'unpack_limit')
    limit, offset = integer(limit, 'unpack_limit', 2), integer(offset or 0, 'unpack_limit', 3)
    -- As in Redis, that is all of them, without the offset.
    if limit == 0 and offset == 0 then return cmsgpack.unpack(text) end
    local values, count, at = readMany(text, offset, limit)
    return at, unpack(values, 1, count)
  end,
})
`
