// Settings of the `cjson` library, in Lua. They last until the script ends. Redis keeps them for all later scripts, but
// here that would make restarted nodes diverge.

/** Lua code that declares the settings. Must precede the code that reads them. */
export const SETTINGS = `
local settings = { convert = false, ratio = 2, safe = 10, precision = 14, writeDepth = 1000, readDepth = 1000, invalid = false, buffer = true }
`

/** Lua code that adds the setter functions. Must follow the definition of the library. */
export const SETTERS = `
local INT_MAX = 2147483647
local function switch(value, third)
  if type(value) == 'boolean' then return value end
  if value == 'on' or value == 'off' then return value == 'on' end
  if value == third then return value end
  if type(value) ~= 'string' and type(value) ~= 'number' then return nil, 'string expected, got ' .. type(value) end
  return nil, "invalid option '" .. value .. "'"
end
local function between(least, most)
  return function(value)
    local number = tonumber(value)
    if not number then return nil, 'number expected, got ' .. type(value) end
    number = number < 0 and -floor(-number) or floor(number)
    if number >= least and number <= most then return number end
    -- Redis blames the first argument, whichever it was.
    return nil, 'expected integer between ' .. least .. ' and ' .. most, 1
  end
end
local function setter(name, ...)
  local options = { ... }
  cjson[name] = function(...)
    local function refuse(at, why) error('bad argument #' .. at .. " to '" .. name .. "' (" .. why .. ')', 3) end
    if select('#', ...) > #options then refuse(#options + 1, 'found too many arguments') end
    local given, now = { ... }, {}
    for at, option in ipairs(options) do
      if given[at] ~= nil then
        local value, why, blamed = option[2](given[at], option[3])
        if why then refuse(blamed or at, why) end
        settings[option[1]] = value
      end
      now[at] = settings[option[1]]
    end
    return unpack(now)
  end
end
setter('encode_sparse_array', { 'convert', switch }, { 'ratio', between(0, INT_MAX) }, { 'safe', between(0, INT_MAX) })
setter('encode_number_precision', { 'precision', between(1, 14) })
setter('encode_max_depth', { 'writeDepth', between(1, INT_MAX) })
setter('decode_max_depth', { 'readDepth', between(1, INT_MAX) })
setter('encode_invalid_numbers', { 'invalid', switch, 'null' })
setter('encode_keep_buffer', { 'buffer', switch })
`
