// The reply parser of the small RESP client: complete and fragmented replies, and servers that speak another protocol.
import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { ReplyParser } from '../../src/resp/reply-parser.js'
import { RespClient } from '../../src/resp/resp-client.js'

const servers: Server[] = []

afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))))
})

describe('ReplyParser', () => {
  it('ReplyParser parses every reply type, however the input is chunked', () => {
    const text = '+OK\r\n-ERR no\r\n:-7\r\n$5\r\na\r\nb\n\r\n$-1\r\n*3\r\n$0\r\n\r\n*0\r\n*2\r\n:1\r\n*-1\r\n+é\r\n'
    const replies = ['OK', new Error('ERR no'), -7, 'a\r\nb\n', null, ['', [], [1, null]], 'é']
    for (const size of [1, 2, 3, 7, 1000]) {
      const parser = new ReplyParser()
      const bytes = Buffer.from(text)
      const read = []
      for (let at = 0; at < bytes.length; at += size) read.push(...parser.push(bytes.subarray(at, at + size)))
      expect(read, `pieces of ${size}`).toEqual(replies)
    }
  })

  it.each([
    ['220 mail ready\r\n', /not a RESP server: it sent "220 mail ready"/],
    ['SSH-2.0-OpenSSH_9.6\n', /not a RESP server/],
    ['\0\0\0', /not a RESP server/],
    ['$+5\r\nhello\r\n', /not a RESP server/],
    ['$2\r\nhello\r\n', /not a RESP server/],
    [':1e3\r\n', /not a RESP server/],
    ['*999999999\r\n', /beyond/],
    ['$999999999\r\n', /beyond/],
  ])('ReplyParser rejects %j', (text, message) => {
    expect(() => new ReplyParser().push(Buffer.from(text))).toThrow(message)
  })

  it('the Redis reply parser rejects a reply that is nested too deeply, has too many elements or contains an overlong line', () => {
    const push = (text: string) => () => new ReplyParser().push(Buffer.from(text))
    expect(push('*1\r\n'.repeat(100_000))).toThrow(/beyond/)
    expect(push(`${'*60000\r\n'.repeat(2)}${'+\r\n'.repeat(65_537)}`)).toThrow(/beyond/)
    expect(push(`+${'x'.repeat(70_000)}`)).toThrow(/not a RESP server/)
  })
})

describe('RespClient', () => {
  it('RespClient rejects calls when the server sends an invalid reply, before or after the request', async () => {
    for (const greets of [true, false]) {
      const server = createServer((socket) => {
        socket.on('error', () => {}).resume()
        if (greets) socket.write('220 mail ready\r\n')
        else socket.on('data', () => socket.write('*1\r\n'.repeat(10_000)))
      })
      servers.push(server)
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
      const client = await RespClient.connect((server.address() as AddressInfo).port)
      await expect(client.call('PING')).rejects.toThrow(greets ? /not a RESP server/ : /beyond/)
      await expect(client.call('PING')).rejects.toThrow(greets ? /not a RESP server/ : /beyond/)
    }
  })
})
