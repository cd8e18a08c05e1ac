// The codecs that a cluster under test can use. All are exports of the library, so that users can reach the same figures.

/** `msgpackCodec` is the library's default. */
export type CodecName = 'bytesCodec' | 'msgpackCodec'

/** The codec of all figures that name no other. It takes bytes, like the Go libraries. */
export const MEASURED_CODEC: CodecName = 'bytesCodec'

/** Names the codec in a report. */
export const CODEC_NOTE = `helios-raft encodes the commands with \`${MEASURED_CODEC}\`.`
