/** What runs in a browser too uses neither Node's modules nor its globals. */
export const BROWSER_SAFE = false
export const NODE_ONLY = true
