import { type Feature, hasAny } from './feature.ts'

/** The other routers know a LAN only by a shorter prefix, whose remainder its gateway discards. */
export const aggregates: Feature = {
  name: 'aggregates',
  share: 0.5,
  isPossible: (plan) => hasAny(plan, 'static', 'bgp'),
  apply(draft) {
    for (const lan of draft.pickSome('aggregate', draft.lans)) lan.isAggregated = true
  },
}
