// The Kubernetes manifests meet the `restricted` level of the Pod Security Standards.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'

interface Pod {
  readonly securityContext: object
  readonly containers: readonly { readonly securityContext?: object }[]
}

it.each(['guides/kubernetes/app.yaml', 'atlas-kv/deploy/kubernetes/atlas.yaml'])(
  'each pod of %s has the security context that the restricted level requires',
  (path) => {
    const text = readFileSync(new URL(`../../../examples/${path}`, import.meta.url), 'utf8')
    const manifests = parseAllDocuments(text).map((each) => each.toJS() as { spec?: { template?: { spec: Pod } } })
    const pods = manifests.flatMap(({ spec }) => spec?.template?.spec ?? [])
    expect(pods).not.toEqual([])
    for (const pod of pods) {
      expect(pod.securityContext).toMatchObject({ runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } })
      for (const { securityContext } of pod.containers) {
        expect(securityContext).toMatchObject({ allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } })
      }
    }
  },
)
