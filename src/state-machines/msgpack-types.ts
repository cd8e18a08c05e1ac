// Type bytes of the MessagePack specification, for `MsgpackWriter` and `MsgpackReader`. Those that start with FIX also
// hold a length.

export const FIXMAP = 0x80
export const FIXARRAY = 0x90
export const FIXSTR = 0xa0
export const NIL = 0xc0
export const FALSE = 0xc2
export const TRUE = 0xc3
export const BIN_8 = 0xc4
export const BIN_16 = 0xc5
export const BIN_32 = 0xc6
export const FLOAT_64 = 0xcb
export const UINT_8 = 0xcc
export const UINT_16 = 0xcd
export const INT_8 = 0xd0
export const INT_16 = 0xd1
export const INT_64 = 0xd3
export const STR_8 = 0xd9
export const ARRAY_16 = 0xdc
export const NEGATIVE_FIXINT = 0xe0
