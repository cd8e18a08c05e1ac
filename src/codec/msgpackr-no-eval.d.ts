// msgpackr publishes this build without types. These are the two methods that we use.
declare module 'msgpackr/index-no-eval' {
  export class Packr {
    constructor(options: {
      readonly useRecords: false
      readonly copyBuffers: boolean
      readonly mapsAsObjects: true
    })
    pack(value: unknown): Uint8Array
    unpack(data: Uint8Array, range?: { readonly start: number; readonly end: number }): unknown
  }
}
