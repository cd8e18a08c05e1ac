// Several clusters that run side by side, so that they can be measured alternately without restarts.
import { Cluster, type ClusterOptions } from './cluster.js'

export class Clusters<Variant> implements AsyncDisposable {
  readonly #started: { readonly variant: Variant; readonly cluster: Cluster }[] = []

  /** Starts a cluster for each variant. */
  static async start<Variant>(
    variants: readonly Variant[],
    optionsOf: (variant: Variant) => ClusterOptions,
    warmUp: (cluster: Cluster, variant: Variant) => Promise<unknown>,
  ): Promise<Clusters<Variant>> {
    const clusters = new Clusters<Variant>()
    try {
      for (const variant of variants) {
        const cluster = await Cluster.start(optionsOf(variant))
        clusters.#started.push({ variant, cluster })
        await warmUp(cluster, variant)
      }
      return clusters
    } catch (error) {
      for (const { cluster } of clusters.#started) cluster.end()
      throw error
    }
  }

  get all(): readonly { readonly variant: Variant; readonly cluster: Cluster }[] {
    return this.#started
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { cluster } of this.#started) await cluster[Symbol.asyncDispose]()
  }
}
