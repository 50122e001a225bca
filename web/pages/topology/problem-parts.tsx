/** The parts of a problem's row that the overview shares. They are apart to keep its first view small. */

import type { LossyPath } from '../../../src/protocol/query/topology.ts'
import { HostLink, PageLink } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import type { Destination } from './problems.ts'

export function DestinationLinks({ destinations }: { readonly destinations: readonly Destination[] }) {
  return (
    <span class="topology-destinations">
      {destinations.map(({ label, path, params }) => (
        <PageLink key={label} to={buildUrl(path, params)}>
          {label}
        </PageLink>
      ))}
    </span>
  )
}

export function PathEnds({ path: { hostname, peerHostname } }: { readonly path: LossyPath }) {
  return (
    <>
      <HostLink name={hostname} /> to{' '}
      {peerHostname === null ? 'its gateway' : <HostLink name={peerHostname} />}
    </>
  )
}

export const listPathDestinations = ({ hostname, target }: LossyPath): Destination[] => [
  { label: 'trace', path: '/trace', params: { from: hostname, to: target.replace(/%.*/, '') } },
  { label: 'probes', path: '/network/probes', params: { hostname } },
]
