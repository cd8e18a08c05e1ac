// Redis's `struct` library, implemented in Lua, without alignment support. The chunk receives a function that converts
// between numbers and float bytes.

export const STRUCT = `
local _, floats = ...
local type, error, tonumber, tostring, floor, unpack = type, error, tonumber, tostring, math.floor, unpack
local byte, char, sub, find, rep, reverse, concat = string.byte, string.char, string.sub, string.find, string.rep, string.reverse, table.concat
local sizes = { b = 1, B = 1, h = 2, H = 2, l = 8, L = 8, T = 8, f = 4, d = 8, x = 1 }

-- Goes through a format: each option with its size and whether the first byte is the lowest.
local function options(layout)
  local at, isLittle = 1, true
  return function()
    while true do
      local option = sub(layout, at, at)
      at = at + 1
      if option == '' then return nil end
      if option == '<' then isLittle = true
      elseif option == '>' then isLittle = false
      elseif option ~= ' ' then
        local size = sizes[option]
        if option == 'i' or option == 'I' or option == 'c' then
          local _, last = find(layout, '^%d+', at)
          size = last and tonumber(sub(layout, at, last)) or (option == 'c' and 1 or 4)
          at = (last or at - 1) + 1
          if option ~= 'c' and (size < 1 or size > 32) then error('integral size ' .. size .. ' is larger than limit of 32', 3) end
        elseif not size and option ~= 's' then error("invalid format option '" .. option .. "'", 3) end
        return option, size, isLittle
      end
    end
  end
end

local function integer(value, size, isLittle)
  local bytes = {}
  value = value < 0 and -floor(-value) or floor(value)
  for i = 1, size do
    bytes[i] = char(value % 256)
    value = floor(value / 256)
  end
  local text = concat(bytes)
  return isLittle and text or reverse(text)
end

local function number(text, isSigned)
  local high, low = 0, 0
  local from = #text > 8 and #text - 7 or 1
  for i = from, #text do
    if #text - i >= 4 then high = high * 256 + byte(text, i) else low = low * 256 + byte(text, i) end
  end
  local bits = 8 * (#text - from + 1)
  if isSigned and byte(text, from) >= 128 then
    if bits > 32 then high = high - 2 ^ (bits - 32) else low = low - 2 ^ bits end
  end
  return high * 4294967296 + low
end

local struct = {}
function struct.pack(layout, ...)
  local given, at, out = { ... }, 0, {}
  for option, size, isLittle in options(layout) do
    local text
    if option == 'x' then text = '\\0'
    else
      at = at + 1
      local value = given[at]
      if option == 's' or option == 'c' then
        if type(value) == 'number' then value = tostring(value) end
        if type(value) ~= 'string' then error('bad argument #' .. at + 1 .. " to 'pack' (string expected, got " .. (value == nil and 'no value' or type(value)) .. ')', 2) end
        if option == 's' then text = value .. '\\0'
        else
          if size == 0 then size = #value end
          if #value < size then error('bad argument #' .. at + 1 .. " to 'pack' (string too short)", 2) end
          text = sub(value, 1, size)
        end
      else
        value = tonumber(value)
        if not value then error('bad argument #' .. at + 1 .. " to 'pack' (number expected, got " .. (given[at] == nil and 'no value' or type(given[at])) .. ')', 2) end
        if option == 'f' or option == 'd' then
          text = floats(size, value)
          if isLittle then text = reverse(text) end
        else text = integer(value, size, isLittle) end
      end
    end
    out[#out + 1] = text
  end
  return concat(out)
end

function struct.unpack(layout, text, from)
  if type(text) == 'number' then text = tostring(text) end
  if type(text) ~= 'string' then error("bad argument #2 to 'unpack' (string expected, got " .. (text == nil and 'no value' or type(text)) .. ')', 2) end
  local at, out, count = tonumber(from or 1), {}, 0
  if not at then error("bad argument #3 to 'unpack' (number expected, got " .. type(from) .. ')', 2) end
  at = floor(at)
  if at == 0 then error("bad argument #3 to 'unpack' (offset must be 1 or greater)", 2) end
  if not (at > 0) then error("bad argument #2 to 'unpack' (data string too short)", 2) end
  for option, size, isLittle in options(layout) do
    if option == 'c' and size == 0 then
      if type(out[count]) ~= 'number' then error("format 'c0' needs a previous size", 2) end
      size = floor(out[count])
      count = count - 1
    end
    if option == 's' then
      local stop = find(text, '%z', at)
      if not stop then error('unfinished string in data', 2) end
      size = stop - at + 1
    end
    if not (size >= 0 and at + size - 1 <= #text) then error("bad argument #2 to 'unpack' (data string too short)", 2) end
    local piece = sub(text, at, at + size - 1)
    at = at + size
    if option ~= 'x' then
      count = count + 1
      if option == 'c' then out[count] = piece
      elseif option == 's' then out[count] = sub(piece, 1, -2)
      else
        if isLittle then piece = reverse(piece) end
        out[count] = (option == 'f' or option == 'd') and floats(size, piece) or number(piece, find(option, '%l') ~= nil)
      end
    end
  end
  out[count + 1] = at
  return unpack(out, 1, count + 1)
end

function struct.size(layout)
  local sum = 0
  for option, size in options(layout) do
    if option == 's' or size == 0 then error("bad argument #1 to 'size' (variable-size format in call to 'size')", 2) end
    sum = sum + size
  end
  return sum
end
rawset(_G, 'struct', struct)
`
