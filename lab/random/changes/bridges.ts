import { type Candidate, type ChangeFamily, readJson } from './candidate.ts'

interface BridgePort {
  readonly ifname: string
  readonly master?: string
  readonly [flag: string]: unknown
}

interface FdbEntry {
  readonly mac: string
  readonly ifname: string
  readonly master?: string
  readonly dst?: string
  readonly state?: string
}

const PORT_FLAGS = ['learning', 'flood', 'mcast_flood', 'isolated', 'hairpin', 'locked']

export const bridgeChanges: ChangeFamily = {
  name: 'bridge',
  weight: 5,
  async list(inspector) {
    const ports = await readJson<BridgePort>(inspector, 'bridge -j -d link')
    const flags = ports.flatMap((port) =>
      PORT_FLAGS.filter((flag) => flag in port).map((flag) => {
        const set = (isOn: boolean) => `bridge link set dev ${port.ifname} ${flag} ${isOn ? 'on' : 'off'}`
        return { apply: set(!port[flag]), undo: set(port[flag] === true) }
      }),
    )
    const entries = await readJson<FdbEntry>(inspector, 'bridge -j fdb')
    return [...flags, ...entries.flatMap((entry) => listFdbChanges(entry, ports))]
  },
}

function listFdbChanges(
  { mac, ifname, master, dst, state }: FdbEntry,
  ports: readonly BridgePort[],
): Candidate[] {
  if (dst && mac === '00:00:00:00:00:00') {
    const entry = `${mac} dev ${ifname} dst ${dst}`
    return [{ apply: `bridge fdb del ${entry}`, undo: `bridge fdb append ${entry}` }]
  }
  if (!master || state === 'permanent') return []
  return ports
    .filter((port) => port.master === master)
    .map((port) => ({
      apply: `bridge fdb replace ${mac} dev ${port.ifname} master static sticky`,
      undo: `bridge fdb del ${mac} dev ${port.ifname} master`,
    }))
}
