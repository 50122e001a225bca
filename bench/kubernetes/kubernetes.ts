import type { Bench } from '../report.ts'
import { measureNode, PROXY_MODES } from './node.ts'
import { measureServers } from './servers.ts'

const MODES = Object.keys(PROXY_MODES) as (keyof typeof PROXY_MODES)[]
const PARTS: readonly string[] = [...MODES, 'servers']

export const kubernetes: Bench = {
  usage: `  kubernetes [part...] [trials]   5,000 Kubernetes services, of which an endpoint changes:
      iptables, legacy, nftables      the memory of a real agent, and what it sends
      servers                         Redis and netqd with 100 such nodes`,
  async run(options, report) {
    const unknown = options.parts.find((part) => !PARTS.includes(part))
    if (unknown) throw new Error(`unknown part ${unknown}: ${PARTS.join(', ')}`)
    const parts = options.parts.length > 0 ? options.parts : PARTS
    for (const mode of MODES) if (parts.includes(mode)) await measureNode(mode, options.trials ?? 3, report)
    if (parts.includes('servers')) await measureServers(options, report)
  },
}
