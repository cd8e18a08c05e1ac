// A transport that drops messages to and from selected peers on demand: either all of them, or only those that would
// reveal a newer term.

export class CutTransport {
  #inner
  #peers = new Set()
  #aboveTerm = -1

  constructor(inner) {
    this.#inner = inner
  }

  get maxMessageBytes() {
    return this.#inner.maxMessageBytes
  }

  get address() {
    return this.#inner.address
  }

  /** Drops messages to and from these peers whose term is above `aboveTerm`. Other peers are unaffected. */
  cut(peers, aboveTerm) {
    this.#peers = new Set(peers)
    this.#aboveTerm = aboveTerm
  }

  addressProblem(address) {
    return this.#inner.addressProblem(address)
  }

  listen() {
    return this.#inner.listen()
  }

  start(local) {
    const receive = (from, message) => {
      if (!this.#isLost(from, message)) local.receive(from, message)
    }
    return this.#inner.start({
      id: local.id,
      clusterId: local.clusterId,
      storeId: local.storeId,
      get hello() {
        return local.hello
      },
      accept: (hello) => local.accept(hello),
      receive,
      peerStatus: (id, status) => local.peerStatus(id, status),
    })
  }

  send(to, message) {
    if (!this.#isLost(to.id, message)) this.#inner.send(to, message)
  }

  #isLost(peer, { term }) {
    return this.#peers.has(peer) && !(term <= this.#aboveTerm)
  }

  stop() {
    return this.#inner.stop()
  }
}
