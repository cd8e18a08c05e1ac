// Finds and resolves the relative links of Markdown pages, both in the repository and in the unpacked package.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'

/** The target of an inline link or image, of an HTML attribute, or of a link reference definition. */
const TARGET = /\]\(([^()\s]+)(?: "[^"]*")?\)|<\w+ [^>]*?\b(?:href|src|srcset)="([^"\s]+)|^\[[^\]]+\]: (\S+)/gm

/** Each page is parsed once, because the API reference links to the same large pages hundreds of times. */
const anchorsByPath = new Map()

const proseOf = (text) => text.replace(/^```[^]*?^```/gm, '')

/** Returns the relative links and images of a page's text, ignoring code blocks. */
export function linksIn(text) {
  const targets = Array.from(proseOf(text).matchAll(TARGET), ([, inline, html, defined]) => inline ?? html ?? defined)
  return targets.filter((target) => !/^[a-z]+:/.test(target))
}

/** Returns whether `link` on `page` leads to a file or folder below `root`, and to one of its headings if it has an anchor. */
export function isAlive(root, { page, link }) {
  const [target, anchor] = link.split('#')
  const path = target === '' ? join(root, page) : resolve(root, dirname(page), target)
  if (relative(root, path).startsWith('..') || !existsSync(path)) return false
  if (anchor === undefined) return true
  if (!statSync(path).isFile()) return false
  if (!anchorsByPath.has(path)) anchorsByPath.set(path, anchorsOf(readFileSync(path, 'utf8')))
  return anchorsByPath.get(path).includes(anchor)
}

/** Returns the anchors that Markdown renderers generate for the headings. */
function anchorsOf(text) {
  return Array.from(proseOf(text).matchAll(/^#{1,6} (.+)$/gm), ([, heading]) => {
    const plain = heading.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, '')
    return plain.replaceAll(' ', '-')
  })
}
