// A resource that a lock protects. It refuses a token lower than the highest that it has seen.
export class Storage {
  newestToken = 0
  value = ''

  write({ token, value }) {
    if (token < this.newestToken) return false
    this.newestToken = token
    this.value = value
    return true
  }
}
