/* What the list of nodes and a node's page both show. */

import type { NodeAddress, NodeProblem } from '../../../src/protocol/query/node-records.ts'
import { PageLink } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import type { NodeRow } from './node-rows.ts'

export function NodeRole({ row: { role, isRoleInferred } }: { readonly row: NodeRow }) {
  if (!isRoleInferred) return <>{role}</>
  return (
    <span class="node-inferred" title="Inferred from the cabling. The label role overrides it.">
      {role}?
    </span>
  )
}

export function NodeAddresses({ addresses }: { readonly addresses: readonly NodeAddress[] }) {
  return (
    <ul class="node-addresses">
      {addresses.map(({ address, interface: name }) => (
        <li key={`${address} ${name}`}>
          {address} <span class="muted">{name}</span>
        </li>
      ))}
    </ul>
  )
}

/** Each label leads to the nodes that have it. */
export function NodeLabels({ labels }: { readonly labels: readonly (readonly [string, string])[] }) {
  if (labels.length === 0) return null
  return (
    <ul class="node-labels">
      {labels.map(([key, value]) => (
        <li key={key}>
          <PageLink to={buildUrl('/nodes', { find: `${key}=${value}` })}>
            {key}={value}
          </PageLink>
        </li>
      ))}
    </ul>
  )
}

export function Advice({ problem: { advice, command } }: { readonly problem: NodeProblem }) {
  if (!command) return <>{advice}</>
  return (
    <>
      {advice.slice(0, -command.length)}
      <code class="node-command">{command}</code>
    </>
  )
}
