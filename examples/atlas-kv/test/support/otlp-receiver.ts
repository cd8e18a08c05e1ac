// An OpenTelemetry collector for tests. Receives OTLP over HTTP on loopback and decodes it with the official protobuf
// definitions.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import root from 'otlp-messages/build/src/generated/root.js'

export interface ReceivedSpan {
  readonly name: string
  readonly traceId: string
  readonly spanId: string
  /** Empty for a root span. */
  readonly parentSpanId: string
  readonly ms: number
  /** Resource attributes of the sending process. */
  readonly resource: Readonly<Record<string, unknown>>
  readonly attributes: Readonly<Record<string, unknown>>
}

/** Shape of the generated protobuf module, which ships no types. */
interface Messages {
  readonly opentelemetry: {
    readonly proto: {
      readonly collector: {
        readonly trace: { readonly v1: { readonly ExportTraceServiceRequest: ProtobufMessage } }
      }
    }
  }
}

interface ProtobufMessage {
  decode(bytes: Uint8Array): object
  toObject(message: object, options: object): object
}

interface KeyValue {
  readonly key: string
  readonly value?: Readonly<Record<string, unknown>>
}

interface Sent {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly KeyValue[] }
    readonly scopeSpans: readonly { readonly spans: readonly SentSpan[] }[]
  }[]
}

interface SentSpan extends Pick<ReceivedSpan, 'name'> {
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId: string
  readonly startTimeUnixNano: string
  readonly endTimeUnixNano: string
  readonly attributes: readonly KeyValue[]
}

export class OtlpReceiver {
  readonly spans: ReceivedSpan[] = []
  readonly paths = new Set<string>()
  readonly #server = createServer((request, response) => {
    this.paths.add(`${request.method} ${request.url}`)
    void request.toArray().then((chunks) => {
      this.#take(Buffer.concat(chunks as Buffer[]))
      response.writeHead(200, { 'Content-Type': 'application/x-protobuf' }).end()
    })
  })

  /** Returns the address, for OTEL_EXPORTER_OTLP_ENDPOINT. */
  async listen(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve))
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  #take(body: Buffer): void {
    const { ExportTraceServiceRequest } = (root as unknown as Messages).opentelemetry.proto.collector.trace.v1
    const options = { longs: String, bytes: String, defaults: true } as const
    const sent = ExportTraceServiceRequest.toObject(ExportTraceServiceRequest.decode(body), options) as Sent
    for (const { resource, scopeSpans } of sent.resourceSpans) {
      for (const span of scopeSpans.flatMap(({ spans }) => spans)) {
        const { name, startTimeUnixNano, endTimeUnixNano } = span
        this.spans.push({
          name,
          traceId: hex(span.traceId),
          spanId: hex(span.spanId),
          parentSpanId: hex(span.parentSpanId),
          ms: Number(BigInt(endTimeUnixNano) - BigInt(startTimeUnixNano)) / 1e6,
          resource: valuesOf(resource.attributes),
          attributes: valuesOf(span.attributes),
        })
      }
    }
  }
}

function hex(base64: string): string {
  return Buffer.from(base64, 'base64').toString('hex')
}

function valuesOf(attributes: readonly KeyValue[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value ?? {})[0]]))
}
