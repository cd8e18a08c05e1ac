// Parses the Prometheus text format with a parser that is independent of prom-client.
import parse from 'parse-prometheus-text-format'

/** Returns the sample values keyed by name and labels, e.g. `raft_state{node="a"}`. */
export function samplesIn(text: string): Map<string, number> {
  const samples = new Map<string, number>()
  for (const { name, metrics } of parse(text)) {
    for (const { value = '', labels = {} } of metrics) {
      const inside = Object.entries(labels)
        .map(([label, held]) => `${label}="${held}"`)
        .sort()
        .join()
      samples.set(`${name}{${inside}}`, Number(value.replace('Inf', 'Infinity')))
    }
  }
  return samples
}
