/** The rows of the `filter` table for what decides about packets in a way that netq cannot read. */

import { release } from 'node:os'
import { defineSysctlSource, type TcxSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { EBPF_DATA_PLANE_INTERFACES, EBPF_PROGRAM } from '../../../tables/l3/packet-filter.ts'
import type { TcFilterList } from './traffic-control.ts'

const DENIED_OUTPUT = 'denied\n'

/** tcx came with Linux 6.6, and RHEL 9 has a backport. Older kernels may refuse bpf(2), and hide nothing. */
export const mayHaveTcx = (kernel: string): boolean =>
  kernel.localeCompare('6.6', 'en', { numeric: true }) >= 0 || kernel.includes('.el9')

/** The kernel does not announce an attachment. */
export const tcxSource: TcxSource = {
  kind: 'tcx',
  name: 'tcx programs',
  triggers: [],
  pollEvery: 2,
  findUnseen: (output) => (output === DENIED_OUTPUT && mayHaveTcx(release()) ? 'tcx' : undefined),
}

export const sonicSource = {
  ...defineSysctlSource('SONiC', [], { pollEvery: 20 }),
  files: ['/etc/sonic/sonic_version.yml'],
}

const toProgramRow = (kind: string, name: string | null, hook: string): Row => ({
  kind,
  name: EBPF_PROGRAM,
  interface: name,
  hook,
  family: 'any',
})

/** @param interfaces the node's names, which show what probably runs if the agent may not query tcx */
export function listTcxPrograms(output: string | undefined, interfaces: readonly unknown[]): Row[] {
  // Both data planes prefer tcx.
  if (output === DENIED_OUTPUT)
    return EBPF_DATA_PLANE_INTERFACES.some((name) => interfaces.includes(name))
      ? [toProgramRow('tcx', null, 'ingress')]
      : []
  return [...(output ?? '').matchAll(/^(\S+) (\S+)$/gm)].map(([, name, hook]) =>
    toProgramRow('tcx', name!, hook!),
  )
}

/** Classic BPF, which `tc` prints as bytecode, cannot redirect a packet. */
export const listTcPrograms = (lists: readonly TcFilterList[]): Row[] =>
  lists
    .filter(({ position }) => position === 'ingress')
    .filter(({ filters }) => filters.some((text) => / bpf /.test(text) && !text.includes(" bytecode '")))
    .map((list) => toProgramRow('tc', list.interface, 'ingress'))

/** In a virtual switch, the kernel forwards. */
export const listSonicAsics = (version: string | undefined): Row[] =>
  version && !/^asic_type: *['"]?vs\b/m.test(version)
    ? [{ kind: 'asic', name: 'SONiC', interface: null, hook: 'forward', family: 'any' }]
    : []
