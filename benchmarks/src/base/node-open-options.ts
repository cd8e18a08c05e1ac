// For the benchmarks that open a log store without a node.

/** What a node with default options passes to `open`. Without it, `levelStorage` would keep one record per entry. */
export const NODE_OPEN_OPTIONS: object = { allowsBatchRecords: true, limits: {} }
