// Lua scripts whose replies depend on C integer sizes, RESP3 types or `cjson` settings.

const NUMBERS =
  '{1700000000000, -1700000000000, 2^31 - 1, 2^31, -2^31, -2^31 - 1, 2^32 - 1, 2^32, 2^53, 2^62, 4e9 + 0.9, 0, 7}'
const each = (items: string, value: string): string =>
  `local r = {} for i, n in ipairs(${items}) do r[i] = ${value} end return r`
const formatted = (numbers: string, conversions: string): string =>
  each(numbers, `string.format('${conversions}'${', n'.repeat(conversions.split('|').length)})`)
const caught = (...calls: readonly string[]): string =>
  `return {${calls.map((call) => `{pcall(function() return {${call}} end)}`).join(', ')}}`
/** Redis keeps `cjson` settings across scripts, so each script restores the default. */
const withSetting = (name: string, { value, usual }: { value: string; usual: string }, ...calls: readonly string[]) =>
  `local set = {cjson.${name}(${value})} local r = (function() ${caught(...calls)} end)() return {set, r, {cjson.${name}(${usual})}}`

const UNSIGNED = '{1700000000000, 2^31, 2^32 - 1, 2^32, 2^53, 2^63, 2^63 + 2^40, 0}'

type Script = readonly [about: string, text: string]

/** Scripts that rely on undefined behavior in C, so their results differ on processors other than x86-64. */
export const SCRIPTS_OF_X86: readonly Script[] = [
  ['negative numbers without a sign', formatted('{-1, -1700000000000, -0.5}', '%x|%X|%o|%u|%#020x')],
  ['what fits no integer', formatted('{2^63, 2^64, 1e30, -1e30, 1/0, -1/0}', '%d')],
  ['a place that fits no integer', "return {('hello'):sub(2, math.huge), ('hello'):sub(1e30)}"],
  ['a key beyond 2^31 in cjson', 'return cjson.encode({[1700000000000] = 1})'],
]

/** Scripts to compare on every architecture. They take no keys. */
export const SCRIPTS: readonly Script[] = [
  ['%d and %i beyond 2^31', formatted(NUMBERS, '%d|%i')],
  ['%d with flags', formatted(NUMBERS, '%20d|%-20d|%020d|%+d|% d|%.18d|%022.18d|%+020d|%-+20.15i|%.d|%#d')],
  ['%x, %X, %o and %u beyond 2^32', formatted(UNSIGNED, '%x|%X|%o|%u')],
  ['%x with flags', formatted(UNSIGNED, '%#x|%#X|%#o|%016x|%#020x|%-#20x|%.14x|%+u|%#.30o')],
  [
    'large integers among other conversions',
    "return {string.format('%s:%%d:%d:%5.1f:%d%%%q', 'a', 2^40, 2^40, '1700000000000', 2^40), ('rate:%d'):format(2^41)}",
  ],
  [
    'a key that is named by a time',
    "for i = 1, 3 do redis.call('incr', string.format('at:%d', 1700000000000 + i)) end return redis.call('mget', 'at:1700000000001', 'at:1700000000003')",
  ],
  [
    'wrong formats',
    caught(
      ...["'%d %d', 2^40", "'%d %d', 2^40, 'x'", "'%000000d', 2^40", "'%100d', 2^40", "'%d %y', 2^40, 1", '{}'].map(
        (given) => `string.format(${given})`,
      ),
    ),
  ],
  [
    'tonumber with a base',
    each(
      "{{'18bcfe56800', 16}, {' 0X18BCFE56800 ', 16}, {'ffffffff', 16}, {'100000000', '16'}, {'loyw3v28', 36}, {string.rep('1', 40), 2}, {1e12, 8}, {'-1', 16}, {string.rep('f', 16), 16}, {string.rep('z', 30), 36}, {'1700000000000', 10}, {'1.5', 10}, {'fffffffffg', 16}, {'0x', 36}, {'', 2}}",
      'tostring(tonumber(n[1], n[2]))',
    ),
  ],
  ['tonumber refuses', caught("tonumber('1', 99)", 'tonumber({}, 16)', 'tonumber()', "tonumber('1', 'x')")],
  [
    'places in a string beyond 2^31',
    each(
      "{2^31 - 1, 2^31, 2^32 + 2, 2^53, -2^31 - 1, -2^32 + 2, '1700000000000', 2}",
      "{('hello'):sub(2, n), ('hello'):sub(n), {('hello'):byte(4, n)}, {('hello'):byte(n)}, {('hello'):find('l', n)}, {('hello'):match('l+', n)}}",
    ),
  ],
  ['wrong places', caught("string.sub('a', 'x')", "('a'):sub({})", 'string.byte()', "string.find('a', '(', 2^40)")],
  [
    'large numbers in the libraries',
    "return {cjson.encode({1700000000001}), cmsgpack.pack(1700000000000), struct.pack('>l', 1700000000000), bit.tohex(2^40 + 255), 1700000000000 .. ''}",
  ],
  ['a double', 'return {{double = 3.5}, {double = -2}, {double = 1700000000000}, {double = 1/0}, {double = -1/0}}'],
  ['a map', "return {map = {a = 1, b = {2, 3}, [7] = 'x', c = {map = {d = {double = 0.25}}}, e = 2^60}}"],
  ['a set', "return {{set = {a = true, b = false, [3] = 1}}, {set = {}}, {map = {}}, {set = {'x', 'y'}}}"],
  ['a big number', String.raw`return {{big_number = '123456789012345678901234567890'}, {big_number = '1\r\n2'}}`],
  [
    'a verbatim string',
    each("{'txt', 'md', 'markdown', ''}", String.raw`{verbatim_string = {format = n, string = 'a\r\nb'}}`),
  ],
  [
    'fields of another type, and several fields',
    "return {{1, double = '1'}, {2, map = 1}, {3, big_number = 1}, {4, verbatim_string = {format = 'txt'}}, {5, set = {a = 1}, map = {b = 2}}, {double = 1, ok = 'first'}, {6, other = 1}}",
  ],
  [
    'cjson.encode_sparse_array',
    withSetting(
      'encode_sparse_array',
      { value: 'true, 1, 2', usual: 'false, 2, 10' },
      ...['{[100] = 1}', '{[2] = 1}', '{[3] = 1}', '{1, 2, 3}'].map((table) => `cjson.encode(${table})`),
    ),
  ],
  [
    'cjson.encode_sparse_array without a ratio',
    withSetting('encode_sparse_array', { value: "'off', 0", usual: 'nil, 2' }, 'cjson.encode({[30] = 1})'),
  ],
  [
    'cjson.encode_number_precision',
    withSetting(
      'encode_number_precision',
      { value: '3', usual: '14' },
      'cjson.encode({1 / 3, 12345, {[0.12345] = 1}})',
    ),
  ],
  [
    'cjson.encode_max_depth',
    withSetting('encode_max_depth', { value: '2', usual: '1000' }, 'cjson.encode({{1}})', 'cjson.encode({{{1}}})'),
  ],
  [
    'cjson.decode_max_depth',
    withSetting('decode_max_depth', { value: '2', usual: '1000' }, "cjson.decode('[[1]]')", "cjson.decode('[[[1]]]')"),
  ],
  ...['true', "'null'"].map(
    (value): Script => [
      `cjson.encode_invalid_numbers(${value})`,
      withSetting('encode_invalid_numbers', { value, usual: 'false' }, 'cjson.encode({1/0, -1/0, 1})'),
    ],
  ),
  [
    'wrong settings of cjson',
    caught(
      ...['(0)', "('x')", '(1, 2)'].map((given) => `cjson.encode_number_precision${given}`),
      ...["('yes')", '({})', '(nil, -1)', '()'].map((given) => `cjson.encode_sparse_array${given}`),
      'cjson.encode_keep_buffer()',
    ),
  ],
]
