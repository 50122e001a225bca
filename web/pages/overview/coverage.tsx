import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { PageLink } from '../../components/common.tsx'
import { type EndpointsResponse, getEndpointsIntervalMs } from '../../lib/endpoints.ts'
import { buildUrl } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'

const BOUND_CODES = ['hosts-bounded', 'prefixes-bounded', 'prefixes-counted', 'baseline-full']

/** Says how much of the network the verdict rests on, and links to the rest. */
export function Coverage({
  nodeCount,
  isPast,
  isDeferred,
}: {
  readonly nodeCount: number
  readonly isPast: boolean
  readonly isDeferred: boolean
}) {
  const url = isDeferred ? undefined : buildUrl(toRestPath('endpoints'), { summary: 'true' })
  const { data, error } = useQuery<EndpointsResponse>(url, getEndpointsIntervalMs(nodeCount), isPast)
  if (error) return <p>The number of verified endpoints is unknown.</p>
  if (!data) return <p>Counting the verified endpoints.</p>
  const { endpointCount, verifiedEndpointCount, pathCount, verifiedPathCount } = data
  const rest = endpointCount - verifiedEndpointCount
  const isBounded = data.notes?.some(({ code }) => BOUND_CODES.includes(code))
  return (
    <p>
      Verified: {verifiedEndpointCount} of {pluralize(endpointCount, 'endpoint')}, {verifiedPathCount} of{' '}
      {pluralize(pathCount, 'path')}. {isBounded && 'A limit leaves further endpoints out. '}
      <PageLink to="/network/endpoints">
        {rest > 0 ? `Show the other ${rest}` : 'Show the endpoints'}
      </PageLink>
    </p>
  )
}
