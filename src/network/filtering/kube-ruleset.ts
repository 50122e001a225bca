import { IdentityCache } from '../memo/identity-cache.ts'
import { KubeServices, type ServicePage } from './kube-services.ts'
import { listAddressBounds, type Ruleset } from './ruleset.ts'

/** What follows from the addresses of a cluster's services. Its nodes share one. */
interface SharedTerms {
  readonly addressBounds: readonly bigint[]
  readonly serviceBounds: readonly bigint[]
  /** The words that may select an interface. */
  readonly names: readonly string[]
}

const MAX_SHARED_TERMS = 32
const sharedTerms = new Map<string, SharedTerms>()
const rulesets = new IdentityCache<readonly ServicePage[], IdentityCache<Ruleset, Ruleset>>()
let versionCount = 0

/** Returns a node's rules together with its Kubernetes services. */
export function addServices(base: Ruleset, pages: readonly ServicePage[]): Ruleset {
  return rulesets
    .get(pages, () => new IdentityCache())
    .get(base, () => combine(base, new KubeServices(pages)))
}

const mergeBounds = (a: readonly bigint[], b: readonly bigint[]) =>
  [...new Set([...a, ...b])].sort((x, y) => (x < y ? -1 : 1))

/** A trace needs none of the terms, which take a pass over all services. */
function combine(base: Ruleset, services: KubeServices): Ruleset {
  let terms: ReturnType<typeof listTerms> | undefined
  const getTerms = () => (terms ??= listTerms(base, services))
  return {
    ...base,
    services,
    digest: `${base.digest} ${++versionCount}`,
    get addressBounds() {
      return getTerms().addressBounds
    },
    get addressKey() {
      return getTerms().key
    },
    listAllowedBounds: () => mergeBounds(base.listAllowedBounds(), getTerms().serviceBounds),
    listPorts: () => [...new Set([...base.listPorts(), ...getTerms().ports])],
    listPortBounds: () => [...base.listPortBounds(), ...getTerms().ports.flatMap((port) => [port, port + 1])],
    listInterfaceMatches: (name) => [
      ...base.listInterfaceMatches(name),
      ...getTerms().names.filter((word) => name.startsWith(word.replace(/[*+]$/, ''))),
    ],
  }
}

function listTerms(base: Ruleset, services: KubeServices) {
  const { words, key: ownKey, ports } = services.listTerms()
  const key = `${ownKey} ${base.addressKey}`
  if (!sharedTerms.has(key)) {
    if (sharedTerms.size >= MAX_SHARED_TERMS) sharedTerms.clear()
    const serviceBounds = listAddressBounds(words)
    const addressBounds = mergeBounds(base.addressBounds, serviceBounds)
    sharedTerms.set(key, { addressBounds, serviceBounds, names: words.filter((word) => /[*+]$/.test(word)) })
  }
  return { ...sharedTerms.get(key)!, key, ports }
}
