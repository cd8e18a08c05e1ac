// Redis's `cjson` library, implemented in Lua. The chunk receives the value that represents null as its argument.
import type { Edition } from '../edition.js'
import { SETTERS, SETTINGS } from './cjson-settings.js'

/** Lua fragments that differ between editions. */
interface Parts {
  readonly limits: string
  /** Code that handles a sparse array: a table with few of the keys up to `last`. */
  readonly sparse: string
  /** Code that formats the number `value`. */
  readonly number: string
  /** Code that rejects tables that are nested too deeply. */
  readonly writeDepth: string
  readonly readDepth: string
  readonly setters: string
}

const PARTS: Readonly<Record<Edition, Parts>> = {
  1: {
    limits: 'local MAX_DEPTH = 1000',
    sparse: "if last > 10 and last > 2 * count then error('Cannot serialise table: excessively sparse array', 0) end",
    number: `if value ~= value or value == 1 / 0 or value == -1 / 0 then error('Cannot serialise number: must not be NaN or Inf', 0) end
  return format('%.14g', value)`,
    writeDepth: "if depth > MAX_DEPTH then error('Cannot serialise, excessive depth (' .. depth .. ')', 0) end",
    readDepth: "if depth >= MAX_DEPTH then error('Found too many nested data structures (' .. depth + 1 .. ')', 0) end",
    setters: '',
  },
  2: {
    limits: SETTINGS,
    // With a key beyond 2^31, such as a time in ms, Redis writes an object.
    sparse: `if last > 2147483647 then return nil end
  if settings.ratio > 0 and last > settings.safe and last > settings.ratio * count then
    if settings.convert then return nil end
    error('Cannot serialise table: excessively sparse array', 0)
  end`,
    number: `if value ~= value or value == 1 / 0 or value == -1 / 0 then
    if not settings.invalid then error('Cannot serialise number: must not be NaN or Inf', 0) end
    if settings.invalid == 'null' then return 'null' end
    if value ~= value then return 'nan' end
  end
  return format(settings.precision == 14 and '%.14g' or '%.' .. settings.precision .. 'g', value)`,
    writeDepth:
      "if depth > settings.writeDepth then error('Cannot serialise, excessive nesting (' .. depth .. ')', 0) end",
    readDepth:
      "if depth >= settings.readDepth then error('Found too many nested data structures (' .. depth + 1 .. ') at character ' .. at, 0) end",
    setters: SETTERS,
  },
}

export const cjson = (edition: Edition): string => codeOf(PARTS[edition])

// oxlint-disable-next-line max-lines-per-function -- it is one text, in Lua.
const codeOf = ({ limits, sparse, number, writeDepth, readDepth, setters }: Parts): string => `
local null = ...
local type, error, pcall, next, tonumber, floor = type, error, pcall, next, tonumber, math.floor
local format, byte, char, sub, find, gsub, concat = string.format, string.byte, string.char, string.sub, string.find, string.gsub, table.concat
${limits}

local escapes = { ['"'] = '\\\\"', ['\\\\'] = '\\\\\\\\', ['/'] = '\\\\/', ['\\b'] = '\\\\b', ['\\f'] = '\\\\f', ['\\n'] = '\\\\n', ['\\r'] = '\\\\r', ['\\t'] = '\\\\t' }
local function escape(letter) return escapes[letter] or format('\\\\u%04x', byte(letter)) end
local function quoted(text) return '"' .. gsub(text, '[%c"\\\\/]', escape) .. '"' end

-- Of an array; nil for other tables.
local function lengthOf(list)
  local last, count = 0, 0
  for key in next, list do
    if type(key) ~= 'number' or key < 1 or floor(key) ~= key then return nil end
    if key > last then last = key end
    count = count + 1
  end
  ${sparse}
  if last > 0 then return last end
end

local write
local function numbered(value)
  ${number}
end
local function writeTable(out, value, depth)
  ${writeDepth}
  local length = lengthOf(value)
  if length then
    for i = 1, length do
      out[#out + 1] = i == 1 and '[' or ','
      write(out, value[i], depth)
    end
    out[#out + 1] = ']'
    return
  end
  local mark = '{'
  for key, item in next, value do
    if type(key) == 'number' then key = '"' .. numbered(key) .. '"'
    elseif type(key) == 'string' then key = quoted(key)
    else error('Cannot serialise ' .. type(key) .. ': table key must be a number or string', 0) end
    out[#out + 1] = mark .. key .. ':'
    write(out, item, depth)
    mark = ','
  end
  out[#out + 1] = mark == '{' and '{}' or '}'
end
function write(out, value, depth)
  local kind = type(value)
  if kind == 'string' then out[#out + 1] = quoted(value)
  elseif kind == 'number' then out[#out + 1] = numbered(value)
  elseif kind == 'boolean' then out[#out + 1] = value and 'true' or 'false'
  elseif value == nil or value == null then out[#out + 1] = 'null'
  elseif kind == 'table' then writeTable(out, value, depth + 1)
  else error('Cannot serialise ' .. kind .. ': type not supported', 0) end
end

local function utf8(code)
  if code < 0x80 then return char(code) end
  if code < 0x800 then return char(0xc0 + floor(code / 64), 0x80 + code % 64) end
  if code < 0x10000 then return char(0xe0 + floor(code / 4096), 0x80 + floor(code / 64) % 64, 0x80 + code % 64) end
  return char(0xf0 + floor(code / 262144), 0x80 + floor(code / 4096) % 64, 0x80 + floor(code / 64) % 64, 0x80 + code % 64)
end

local letters = { ['"'] = '"', ['\\\\'] = '\\\\', ['/'] = '/', b = '\\b', f = '\\f', n = '\\n', r = '\\r', t = '\\t' }
-- The text between quotes and the place behind it, or what is wrong with it.
local function readString(text, at)
  local parts = {}
  while true do
    local stop = find(text, '["\\\\]', at)
    if not stop then return nil, #text + 1, 'unexpected end of string' end
    parts[#parts + 1] = sub(text, at, stop - 1)
    if byte(text, stop) == 34 then return concat(parts), stop + 1 end
    local letter = sub(text, stop + 1, stop + 1)
    if letter == 'u' then
      local code = tonumber(find(text, '^%x%x%x%x', stop + 2) and sub(text, stop + 2, stop + 5) or 'none', 16)
      at = stop + 6
      if code and code >= 0xd800 and code < 0xdc00 then
        local low = find(text, '^\\\\u[dD][c-fC-F]%x%x', at) and tonumber(sub(text, at + 2, at + 5), 16)
        code = low and 0x10000 + (code - 0xd800) * 1024 + low - 0xdc00
        at = at + 6
      elseif code and code >= 0xdc00 and code < 0xe000 then code = nil end
      if not code then return nil, stop, 'invalid unicode escape code' end
      parts[#parts + 1] = utf8(code)
    else
      if not letters[letter] then return nil, stop, 'invalid escape code' end
      parts[#parts + 1] = letters[letter]
      at = stop + 2
    end
  end
end

local marks = { ['{'] = 'T_OBJ_BEGIN', ['}'] = 'T_OBJ_END', ['['] = 'T_ARR_BEGIN', [']'] = 'T_ARR_END', [':'] = 'T_COLON', [','] = 'T_COMMA', [''] = 'T_END' }
local words = { ['true'] = true, ['false'] = false, null = null }
-- Its kind, where it begins, where the next may begin, and its value.
local function token(text, at)
  at = find(text, '[^ \\t\\r\\n]', at) or #text + 1
  local first = sub(text, at, at)
  if marks[first] then return marks[first], at, at + 1 end
  if first == '"' then
    local value, after, wrong = readString(text, at + 1)
    if wrong then return wrong, after, after end
    return 'T_STRING', at, after, value
  end
  if find(first, '[-%d]') then
    local _, last = find(text, '^-?%d*%.?%d*', at)
    local _, power = find(text, '^[eE][-+]?%d+', last + 1)
    local value = tonumber(sub(text, at, power or last))
    if not value then return 'invalid number', at, at end
    return 'T_NUMBER', at, (power or last) + 1, value
  end
  local _, last = find(text, '^%a+', at)
  local word = last and words[sub(text, at, last)]
  if word == nil then return 'invalid token', at, at end
  return word == null and 'T_NULL' or 'T_BOOLEAN', at, last + 1, word
end

local function unexpected(wanted, found, at)
  error('Expected ' .. wanted .. ' but found ' .. found .. ' at character ' .. at, 0)
end

local function read(text, depth, kind, at, after, value)
  if value ~= nil then return value, after end
  if kind ~= 'T_OBJ_BEGIN' and kind ~= 'T_ARR_BEGIN' then unexpected('value', kind, at) end
  ${readDepth}
  local isObject = kind == 'T_OBJ_BEGIN'
  local last = isObject and 'T_OBJ_END' or 'T_ARR_END'
  local result, count = {}, 0
  kind, at, after, value = token(text, after)
  if kind == last then return result, after end
  while true do
    local key
    if isObject then
      if kind ~= 'T_STRING' then unexpected('object key string', kind, at) end
      key = value
      kind, at, after = token(text, after)
      if kind ~= 'T_COLON' then unexpected('colon', kind, at) end
      kind, at, after, value = token(text, after)
    else
      count = count + 1
      key = count
    end
    result[key], after = read(text, depth + 1, kind, at, after, value)
    kind, at, after = token(text, after)
    if kind == last then return result, after end
    if kind ~= 'T_COMMA' then unexpected(isObject and 'comma or object end' or 'comma or array end', kind, at) end
    kind, at, after, value = token(text, after)
  end
end

rawset(_G, 'cjson', {
  null = null, _NAME = 'cjson', _VERSION = '2.1.0',
  encode = function(value)
    local out = {}
    local ok, wrong = pcall(write, out, value, 0)
    if not ok then error(wrong, 2) end
    return concat(out)
  end,
  decode = function(text)
    if type(text) == 'number' then text = '' .. text end
    if type(text) ~= 'string' then error("bad argument #1 to 'decode' (string expected, got " .. type(text) .. ')', 2) end
    local ok, result, after = pcall(function() return read(text, 0, token(text, 1)) end)
    if not ok then error(result, 2) end
    local kind, at = token(text, after)
    if kind ~= 'T_END' then error('Expected the end but found ' .. kind .. ' at character ' .. at, 2) end
    return result
  end,
})
${setters}`
