// An OpenTelemetry collector for tests. Receives OTLP over HTTP on loopback and decodes its spans.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import protobuf from 'protobufjs'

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

/** The fields of an OTLP export request that the tests read. The decoder skips all others. */
const SCHEMA = `
  syntax = "proto3";
  message Sent { repeated FromProcess resourceSpans = 1; }
  message FromProcess { Process resource = 1; repeated FromTracer scopeSpans = 2; }
  message Process { repeated Pair attributes = 1; }
  message FromTracer { repeated SentSpan spans = 2; }
  message SentSpan {
    bytes traceId = 1;
    bytes spanId = 2;
    bytes parentSpanId = 4;
    string name = 5;
    fixed64 startTimeUnixNano = 7;
    fixed64 endTimeUnixNano = 8;
    repeated Pair attributes = 9;
  }
  message Pair { string key = 1; Value value = 2; }
  message Value { oneof kind { string text = 1; bool flag = 2; int64 integer = 3; double real = 4; } }
`
const REQUEST = protobuf.parse(SCHEMA).root.lookupType('Sent')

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
    const options = { longs: String, bytes: String, defaults: true } as const
    const sent = REQUEST.toObject(REQUEST.decode(body), options) as Sent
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
