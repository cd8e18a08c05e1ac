// Helpers that request the status page and extract its visible text.
import { type PageNode, type PageRequest, statusPage, type StatusPageOptions } from 'helios-raft/status-page'

export interface PageResult {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  /** The visible text on one line, without tags, styles and scripts. */
  readonly words: string
}

export const asBrowser: PageRequest = { method: 'GET', headers: { accept: 'text/html,*/*;q=0.8' } }

export async function requestPage(
  handler: ReturnType<typeof statusPage>,
  request: PageRequest = asBrowser,
): Promise<PageResult> {
  const headers: Record<string, string> = {}
  let body = ''
  const response = {
    statusCode: 0,
    setHeader: (name: string, value: string) => void (headers[name.toLowerCase()] = value),
    end: (text: string) => void (body = text),
  }
  await handler(request, response)
  return { status: response.statusCode, headers, body, words: visibleTextOf(body) }
}

/** Requests the page from a newly created handler. */
export function renderPage(node: PageNode, options: StatusPageOptions = {}): Promise<PageResult> {
  return requestPage(statusPage(node, options))
}

function visibleTextOf(body: string): string {
  const text = body.replace(/<(style|script)>[^]*?<\/\1>/g, '').replace(/<[^>]*>/g, ' ')
  const entities = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" }
  const plain = Object.entries(entities).reduce(
    (all, [name, character]) => all.replaceAll(`&${name};`, character),
    text,
  )
  return plain.replace(/\s+/g, ' ')
}
