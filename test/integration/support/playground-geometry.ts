// Measures the playground's layout. These functions run in the page, so each must be self-contained.

/** Returns the selectors of the main parts that are missing, or not fully visible without scrolling. */
export function hiddenParts(): readonly string[] {
  return ['.stage', '.transport', '.logs', '.logs .scroll', '.story'].filter((selector) => {
    const part = document.querySelector(selector)
    if (part === null) return true
    const { right, bottom } = part.getBoundingClientRect()
    const scrolls = selector === '.logs .scroll' && part.scrollWidth > part.clientWidth
    return scrolls || right + scrollX > innerWidth || bottom + scrollY > innerHeight
  })
}

/** Returns a description of each node's label that a link crosses, or that the diagram's edge cuts off. */
export function obscuredLabels(): readonly string[] {
  const links = [...document.querySelectorAll<SVGLineElement>('.links line')]
  const labels = [...document.querySelectorAll('.node .role')]
  const stage = document.querySelector('.stage')?.getBoundingClientRect()
  if (links.length === 0 || labels.length === 0 || stage === undefined) return ['there is no diagram']
  const points = links.flatMap((link) => {
    const [from, to] = [0, link.getTotalLength()].map((at) =>
      link.getPointAtLength(at).matrixTransform(link.getScreenCTM() ?? undefined),
    ) as [DOMPoint, DOMPoint]
    const count = Math.ceil(Math.hypot(to.x - from.x, to.y - from.y))
    const along = (start: number, end: number, at: number): number => start + ((end - start) * at) / count
    return Array.from({ length: count }, (_, at) => ({ x: along(from.x, to.x, at), y: along(from.y, to.y, at) }))
  })
  return labels.flatMap((label) => {
    const { left, right, top, bottom } = label.getBoundingClientRect()
    const name = label.parentElement?.getAttribute('aria-label')
    if (left < stage.left || right > stage.right || top < stage.top || bottom > stage.bottom) return `cut off: ${name}`
    return points.some(({ x, y }) => x >= left && x <= right && y >= top && y <= bottom) ? `crossed: ${name}` : []
  })
}
