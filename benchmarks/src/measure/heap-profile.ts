// Summarizes a heap profile by the code that allocated the live objects.
import { readFileSync } from 'node:fs'
import { type Profile, type ProfileNode, sharesOf } from './profile.js'

/** The part of a `.heapprofile` that is used here. */
export interface HeapNode extends Omit<ProfileNode, 'children'> {
  /** Bytes allocated by this function itself, excluding callees. */
  readonly selfSize: number
  readonly children: readonly HeapNode[]
}

export function readHeapProfile(file: string): HeapNode {
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly head: HeapNode }).head
}

/** Returns a one-line summary of which code allocated the live objects. */
export function heapSummary(head: HeapNode): string {
  return `of the retained objects, ${sharesOf(asProfile(head))}`
}

/** Converts a heap profile to the CPU profile format, with bytes in place of times. */
function asProfile(head: HeapNode): Profile {
  const all: HeapNode[] = [head]
  // Breadth-first traversal: the array grows during iteration.
  for (const { children } of all) all.push(...children)
  const nodes = all.map((node) => ({ ...node, children: node.children.map(({ id }) => id) }))
  const makers = all.filter(({ selfSize }) => selfSize > 0)
  return { nodes, samples: makers.map(({ id }) => id), timeDeltas: makers.map(({ selfSize }) => selfSize) }
}
