// msgpackr publishes this build without types. These are the parts that we use.
declare module 'msgpackr/index-no-eval' {
  /** Lets the next `pack` overwrite the result. */
  export const RESET_BUFFER_MODE: 1024
  export class Packr {
    constructor(options: {
      readonly useRecords: false
      readonly copyBuffers: boolean
      readonly mapsAsObjects: true
      readonly useToJSON?: false
    })
    pack(value: unknown, mode?: typeof RESET_BUFFER_MODE): Uint8Array
    unpack(data: Uint8Array, range?: { readonly start: number; readonly end: number }): unknown
  }
}
